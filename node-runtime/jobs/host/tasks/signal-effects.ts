// Tells which tasks of a guest a signal ends. See "Late signals" in docs/internals/fences.md.
import { constants } from 'node:os';
import { MAX_KILLED_TASKS, type SignalEffects } from '../../../common/model/job/guest.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import type { Guest } from '../guest.ts';
import { tasksOf } from './guest-tasks.ts';
import { closeSync, openSync, readlinkSync, readSync } from 'node:fs';
import path from 'node:path';
import { isShellWithoutTrap } from '../../../common/guesses/programs.ts';

const { SIGINT, SIGTERM } = constants.signals;
const { SIGCHLD, SIGCONT, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU, SIGURG, SIGWINCH } = constants.signals;
const HARMLESS: ReadonlySet<number> = new Set([SIGCHLD, SIGCONT, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU, SIGURG, SIGWINCH]);
const MAX_HEAP_BYTES = 4 << 20;
/** The lines of /proc/PID/syscall for rt_sigtimedwait in 64-bit and 32-bit programs. */
const WAITS_FOR_SIGNAL = /^(128|177|421) /;

export function signalEffects(guest: Guest, signals: readonly number[]): SignalEffects {
  const tasks = tasksOf(guest);
  const program = tasks.find(({ pid }) => pid === guest.spec.pid);
  const endsShell = (shell: number) =>
    signals.includes(SIGINT) &&
    hasNoTrap(shell) &&
    tasks.every(({ pid, hostPid }) => pid === 1 || hasNoTrap(hostPid) || !handles(hostPid, SIGINT));
  const [fatal] =
    program === undefined
      ? []
      : [...fatalAmong(program.hostPid, signals), ...(endsShell(program.hostPid) ? [SIGINT] : [])];
  const isKilled = (thread: number) => fatalAmong(thread, signals).some((signal) => isPending(thread, signal));
  const killedTasks = guest.cgroup.threads().filter(isKilled).slice(0, MAX_KILLED_TASKS);
  return { ...(fatal !== undefined && { fatal }), killedTasks };
}

/** A thread in sigwait(3) has the awaited signals unblocked, although they do not end it. */
function fatalAmong(thread: number, signals: readonly number[]): number[] {
  const status = readText(`/proc/${thread}/status`);
  if (status === '' || WAITS_FOR_SIGNAL.test(readText(`/proc/${thread}/syscall`))) return [];
  const isExpected = (signal: number) => ['SigBlk', 'SigIgn', 'SigCgt'].some((set) => includes(status, set, signal));
  return signals.filter((signal) => !HARMLESS.has(signal) && !isExpected(signal));
}

function handles(pid: number, signal: number): boolean {
  return !includes(readText(`/proc/${pid}/status`), 'SigIgn', signal) && fatalAmong(pid, [signal]).length === 0;
}

function hasNoTrap(pid: number): boolean {
  const status = readText(`/proc/${pid}/status`);
  try {
    const executable = path.basename(readlinkSync(`/proc/${pid}/exe`));
    const readMemory = () => readText(`/proc/${pid}/cmdline`) + readHeap(pid);
    return (
      !includes(status, 'SigIgn', SIGINT) &&
      isShellWithoutTrap(executable, readMemory, includes(status, 'SigCgt', SIGTERM))
    );
  } catch {
    // It is exiting, and handles nothing any more.
    return true;
  }
}

function readHeap(pid: number): string {
  const [, start = '0', end = '0'] = /^(\w+)-(\w+) .*\[heap\]$/m.exec(readText(`/proc/${pid}/maps`)) ?? [];
  const position = BigInt(`0x${start}`);
  const heap = Buffer.alloc(Math.min(Number(BigInt(`0x${end}`) - position), MAX_HEAP_BYTES));
  using stack = new DisposableStack();
  const memory = stack.adopt(openSync(`/proc/${pid}/mem`, 'r'), closeSync);
  return heap.toString('latin1', 0, readSync(memory, heap, 0, heap.length, position));
}

/** A signal that kills a process stays pending until the process is gone. */
function isPending(thread: number, signal: number): boolean {
  return includes(readText(`/proc/${thread}/status`), 'ShdPnd', signal);
}

function includes(status: string, set: string, signal: number): boolean {
  const bits = new RegExp(`^${set}:\\s*(\\w+)$`, 'm').exec(status)?.[1] ?? '0';
  return ((BigInt(`0x${bits}`) >> BigInt(signal - 1)) & 1n) === 1n;
}
