import { writeFileSync } from 'node:fs';
import test from 'ava';
import { readCpus } from '#runtime/system/linux/cpu-topology.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';

test('the allowed CPUs are read with their siblings and clock rates, where sysfs has them', (t) => {
  const siblings = (cpu: number) => `cpu${cpu}/topology/thread_siblings_list`;
  const clock = 'cpu8/cpufreq/cpuinfo_max_freq';
  const directory = folderWith(t, [siblings(1), siblings(8), clock]);
  writeFileSync(`${directory}/${siblings(1)}`, '0-1\n');
  writeFileSync(`${directory}/${siblings(8)}`, '8,10\n');
  writeFileSync(`${directory}/${clock}`, '3400000\n');
  t.deepEqual(readCpus(directory, 'Name:\tx\nCpus_allowed:\tf0\nCpus_allowed_list:\t1-2,8\n'), [
    { cpu: 1, siblings: [0, 1], maxKHz: 0 },
    { cpu: 2, siblings: [2], maxKHz: 0 },
    { cpu: 8, siblings: [8, 10], maxKHz: 3_400_000 },
  ]);
});

test('the test machine has at least one CPU, and each CPU is its own sibling', (t) => {
  const cpus = readCpus();
  t.true(cpus.length > 0 && cpus.every(({ cpu, siblings }) => siblings.includes(cpu)));
});
