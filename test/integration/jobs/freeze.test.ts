// Checks that a guest's blocked system calls do not notice the freezes and stops that PlumpOS imposes.
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { readDescendants } from '#runtime/policy/capture/linux/read-process.ts';
import { readMounts } from '#runtime/system/linux/files/mount-table.ts';
import { readStat } from '#runtime/system/linux/process/process-state.ts';
import { nativePrograms } from '../../helpers/system/member-programs.ts';
import { compileFixture, until } from '../../helpers/policy/plain-process.ts';
import { endOf } from '../../helpers/jobs/room-command.ts';

/** Starts a program of test/fixtures/capture in a new cgroup, and waits until it is blocked. */
async function startInCgroup(directory: string, command: string) {
  const cgroup = path.join(readMounts().find(({ type }) => type === 'cgroup2')?.path ?? '', path.basename(directory));
  mkdirSync(cgroup);
  const child = spawn('sh', ['-c', `echo $$ >${cgroup}/cgroup.procs; exec ${command}`], { cwd: directory });
  const ended = endOf(child, '');
  const hasEvent = (line: string) => readFileSync(`${cgroup}/cgroup.events`, 'utf8').includes(line);
  await until('it is blocked', () => existsSync(`${directory}/pid`));
  const finish = async () => {
    writeFileSync(`${directory}/stop`, '');
    const { stdout } = await ended;
    await until('all have exited', () => hasEvent('populated 0'));
    rmdirSync(cgroup);
    return `${stdout}`;
  };
  return { cgroup, pid: child.pid as number, hasEvent, finish };
}

test.serial('writes and waits continue after a freeze and a stop, and no signal tells of them', async (t) => {
  using directory = mkdtempDisposableSync(path.join(os.tmpdir(), 'plumpos-freeze-'));
  const [programs, blocked] = [await nativePrograms(), await compileFixture(directory.path, 'blocked')];
  const { cgroup, pid: first, hasEvent, finish } = await startInCgroup(directory.path, `${blocked} job`);
  const pids = readDescendants(readStat(first)!, 2).map(({ pid }) => pid);

  execFileSync(`${programs}/freeze`, [cgroup]);
  await until('it is frozen', () => hasEvent('frozen 1'));
  // The parent stops first, because it would otherwise handle the SIGCHLD for its child.
  for (const pid of pids) {
    process.kill(pid, 'SIGSTOP');
    writeFileSync(`${cgroup}/cgroup.freeze`, '0');
    await until('it is stopped', () => readStat(pid)?.state === 'T');
  }
  execFileSync(`${programs}/shim`, ['continue', ...pids.map(String)]);

  t.is(await finish(), 'checked\n');
});

/** Freezes a process as CRIU does: one thread after the other, the main one first. */
const LIKE_CRIU = `
import ctypes, os, sys
SEIZE, INTERRUPT, ALL = 0x4206, 0x4207, 0x40000000
ptrace = ctypes.CDLL(None).ptrace
for tid in map(int, os.listdir(f'/proc/{sys.argv[1]}/task')):
    assert ptrace(SEIZE, tid, None, None) == 0 and ptrace(INTERRUPT, tid, None, None) == 0
    os.waitpid(tid, ALL)
`;

const FREEZES: Readonly<Record<string, (programs: string, cgroup: string, pid: number) => void>> = {
  'the freeze for an owner': (programs, cgroup) => {
    execFileSync(`${programs}/freeze`, [cgroup]);
    writeFileSync(`${cgroup}/cgroup.freeze`, '0');
  },
  'a dump': (programs, _, pid) => {
    const env = { ...process.env, LD_PRELOAD: `${programs}/dump-pipes.so` };
    execFileSync('python3', ['-c', LIKE_CRIU, String(pid)], { env });
  },
};

for (const [name, freeze] of Object.entries(FREEZES))
  test.serial(`a child that exits during ${name} ends no wait of another thread`, async (t) => {
    using directory = mkdtempDisposableSync(path.join(os.tmpdir(), 'plumpos-freeze-'));
    const [programs, program] = [await nativePrograms(), await compileFixture(directory.path, 'ignored-signal')];
    const { cgroup, pid, finish } = await startInCgroup(directory.path, program);
    freeze(programs, cgroup, pid);
    t.is(await finish(), '0 waits ended\n');
  });
