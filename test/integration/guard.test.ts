// Adapts processes on this machine's real CPU, which can have what no emulated one has: AVX-512 and XSAVEC.
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { adaptRecords } from '#runtime/host/adapt-guest.ts';
import { decodeCpuid } from '#runtime/linux/cpuid.ts';
import { readStat } from '#runtime/linux/process-state.ts';
import { missingFeatures } from '#runtime/model/cpu-compatibility.ts';
import { compileCpuCases } from '../helpers/cpu-cases.ts';
import { nativePrograms } from '../helpers/member-programs.ts';
import { compileFixture, until } from '../helpers/plain-process.ts';
import { realCpu } from '../helpers/real-cpus.ts';
import { endOf } from '../helpers/room-command.ts';

const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-guard-'));
let programs: string;

test.before(async () => {
  [programs] = await Promise.all([nativePrograms([]), compileCpuCases(directory)]);
});
test.after.always(() => rmSync(directory, { recursive: true }));

function guard(args: readonly string[], pids: readonly number[], more: readonly (readonly string[])[] = []): string {
  writeFileSync(`${directory}/processes`, pids.join('\n'));
  const fields = { processes: `${directory}/processes`, state: `${directory}/state`, uid: 0, gid: 0 };
  const input = [...Object.entries(fields), ...more].map(([key, value]) => `${key}=${value}\0`).join('');
  return execFileSync(`${programs}/guard`, args, { input, encoding: 'latin1' }).trim();
}

function adaptToK10(pids: readonly number[]): string {
  const [own, k10] = [decodeCpuid(execFileSync(`${programs}/shim`, ['cpuid'], { encoding: 'latin1' })), realCpu('k10')];
  const missing = missingFeatures(own.cpuFlags, k10.cpuFlags);
  return guard(['adapt'], pids, adaptRecords({ xsave: k10.xsave, hasXsavec: false, missing, forbidden: [] }, true));
}

async function start(mode: string) {
  rmSync(`${directory}/${mode}.ready`, { force: true });
  const child = spawn(`${directory}/cpu-case`, [mode], { cwd: directory });
  const ended = endOf(child, '');
  await until('it is ready', () => existsSync(`${directory}/${mode}.ready`));
  const finish = async () => (child.kill('SIGCONT'), child.kill('SIGUSR1'), `${(await ended).stdout}`);
  return { pid: child.pid as number, finish };
}

test.serial('after it is adapted to a K10, glibc executes no instruction that a K10 lacks', async (t) => {
  t.is(await (await start('steps')).finish(), 'too new\n');
  const { pid, finish } = await start('steps');
  t.is(adaptToK10([pid]), 'adapted');
  t.is(adaptToK10([pid]), 'adapted');
  t.is(await finish(), 'fine\n');
});

test.serial('a process with a live AVX register is refused, also in a signal frame, and is not harmed', async (t) => {
  for (const [mode, reason] of [
    ['register', 'refused a thread uses registers that the target lacks'],
    ['handler', 'refused a thread is in a signal handler'],
  ] as const) {
    const { pid, finish } = await start(mode);
    t.deepEqual([adaptToK10([pid]), await finish()], [reason, 'fine\n']);
  }
});

test.serial('a scan names the file that contains LZCNT, and ignores glibc', async (t) => {
  const { pid, finish } = await start('lzcnt');
  t.is(guard(['scan'], [pid]), `vex ${directory}/cpu-case\nlzcnt ${directory}/lzcnt.so`);
  await finish();
});

const GUARDS = [
  ['an idle', []],
  ['a watching', [['watch', 'xop']]],
] as const;

for (const [kind, watched] of GUARDS)
  test.serial(`blocked calls do not notice ${kind} guard come and go`, async (t) => {
    for (const name of ['pid', 'stop']) rmSync(`${directory}/${name}`, { force: true });
    const child = spawn(await compileFixture(directory, 'blocked'), ['job'], { cwd: directory });
    const ended = endOf(child, '');
    await until('it is blocked', () => existsSync(`${directory}/pid`));
    const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'latin1').trim().split(' ');
    const pids = [child.pid as number, ...children.filter(Boolean).map(Number)];
    const untilStopped = () => until('all are stopped', () => pids.every((pid) => readStat(pid)?.state === 'T'));
    const guardAll = () => guard(['continue', ...pids.map(String)], pids, watched);

    t.is(adaptToK10(pids), 'adapted');
    await untilStopped();
    guardAll();
    const guardPid = Number(readFileSync(`${directory}/state`, 'latin1').split(' ')[1]);
    await until('the guard has left', () => !existsSync(`/proc/${guardPid}/exe`) || !process.kill(guardPid, 'SIGUSR1'));
    await untilStopped();
    guardAll();
    for (const pid of pids) process.kill(pid, 'SIGWINCH');
    writeFileSync(`${directory}/stop`, '');
    t.is(`${(await ended).stdout}`, 'checked\n');
  });

for (const [kind, watched] of GUARDS)
  test.serial(`under ${kind} guard, a child's exit ends no call of another thread`, async (t) => {
    for (const name of ['pid', 'go']) rmSync(`${directory}/${name}`, { force: true });
    const child = spawn(await compileFixture(directory, 'ignored-signals'), [], { cwd: directory });
    const [pid, ended] = [child.pid as number, endOf(child, '')];
    await until('it is ready', () => existsSync(`${directory}/pid`));
    t.is(adaptToK10([pid]), 'adapted');
    await until('it is stopped', () => readStat(pid)?.state === 'T');
    guard(['continue', String(pid)], [pid], watched);
    writeFileSync(`${directory}/go`, '');
    t.is(`${(await ended).stdout}`, 'checked\n');
  });
