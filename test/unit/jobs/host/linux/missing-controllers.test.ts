// Which limits a host can enforce, judged by the files of the guests' parent cgroup.
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import test from 'ava';
import { missingControllers } from '#runtime/jobs/host/linux/guest-cgroup.ts';

test('a limit needs its controller to be enabled for the guests, and the kernel to have its file', (t) => {
  using cgroup = mkdtempDisposableSync(`${tmpdir()}/plumpos-cgroup-`);
  const write = (file: string, text = '') => writeFileSync(`${cgroup.path}/${file}`, text);
  write('memory.max');
  write('cgroup.subtree_control', 'cpu pids\n');
  t.deepEqual(missingControllers(cgroup.path), ['memory', 'cpu']);
  write('cpu.max');
  t.deepEqual(missingControllers(cgroup.path), ['memory']);
  write('cgroup.subtree_control', 'cpu memory pids\n');
  t.deepEqual(missingControllers(cgroup.path), []);
});
