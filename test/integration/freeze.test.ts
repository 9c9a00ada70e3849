// Checks that a guest's blocked system calls do not notice the freezes and stops that PlumpOS imposes.
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { readDescendants } from '#runtime/capture/linux/read-process.ts';
import { readMounts } from '#runtime/linux/mount-table.ts';
import { readStat } from '#runtime/linux/process-state.ts';
import { nativePrograms } from '../helpers/member-programs.ts';
import { compileFixture, until } from '../helpers/plain-process.ts';
import { endOf } from '../helpers/room-command.ts';

test('writes and waits continue after a freeze and a stop, and no signal tells of them', async (t) => {
  using directory = mkdtempDisposableSync(path.join(os.tmpdir(), 'plumpos-freeze-'));
  const cgroup = path.join(
    readMounts().find(({ type }) => type === 'cgroup2')?.path ?? '',
    path.basename(directory.path),
  );
  const [programs, blocked] = [await nativePrograms(), await compileFixture(directory.path, 'blocked')];
  mkdirSync(cgroup);
  const child = spawn('sh', ['-c', `echo $$ >${cgroup}/cgroup.procs; exec ${blocked} job`], { cwd: directory.path });
  const ended = endOf(child, '');
  const hasEvent = (line: string) => readFileSync(`${cgroup}/cgroup.events`, 'utf8').includes(line);
  await until('it is blocked', () => existsSync(`${directory.path}/pid`));
  const pids = readDescendants(readStat(child.pid as number)!, 2).map(({ pid }) => pid);

  execFileSync(`${programs}/freeze`, [cgroup]);
  await until('it is frozen', () => hasEvent('frozen 1'));
  // The parent stops first, because it would otherwise handle the SIGCHLD for its child.
  for (const pid of pids) {
    process.kill(pid, 'SIGSTOP');
    writeFileSync(`${cgroup}/cgroup.freeze`, '0');
    await until('it is stopped', () => readStat(pid)?.state === 'T');
  }
  execFileSync(`${programs}/shim`, ['continue', ...pids.map(String)]);

  writeFileSync(`${directory.path}/stop`, '');
  t.is(`${(await ended).stdout}`, 'checked\n');
  await until('all have exited', () => hasEvent('populated 0'));
  rmdirSync(cgroup);
});
