// Tests the CPU boost of a guest's cgroup on a directory of ordinary files.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { GuestCgroup } from '#runtime/jobs/host/linux/guest-cgroup.ts';
import { folderWith } from '../../../../helpers/common/folder-with.ts';

const FILES = ['cpu.weight', 'cpu.weight.nice', 'cpu.max'];
const LIMITS = { cpuPercent: 10, nice: 5 };

function cgroupFor(t: ExecutionContext) {
  const cgroup = new GuestCgroup(folderWith(t, []), 'job');
  mkdirSync(cgroup.directory);
  for (const file of FILES) writeFileSync(`${cgroup.directory}/${file}`, '');
  return { cgroup, read: (file: string) => readFileSync(`${cgroup.directory}/${file}`, 'utf8') };
}

test("CRIU runs without the job's CPU limits, which return even if it fails", async (t) => {
  const { cgroup, read } = cgroupFor(t);
  const work = async () => {
    t.deepEqual([read('cpu.weight'), read('cpu.max')], ['10000', 'max 100000']);
    throw new Error('CRIU has failed');
  };
  await t.throwsAsync(cgroup.boosted(LIMITS, work), { message: 'CRIU has failed' });
  t.deepEqual([read('cpu.weight.nice'), read('cpu.max')], ['5', '10000 100000']);
});

test('a cgroup that is removed during a restore stays removed', async (t) => {
  const { cgroup } = cgroupFor(t);
  await cgroup.boosted(LIMITS, async () => rmSync(cgroup.directory, { recursive: true }));
  t.false(cgroup.exists);
});
