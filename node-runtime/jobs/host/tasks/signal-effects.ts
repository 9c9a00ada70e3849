// Tells which tasks of a guest a signal ends. See "Late signals" in docs/internals/fences.md.
import { constants } from 'node:os';
import { MAX_KILLED_TASKS, type SignalEffects } from '../../../common/model/job/guest.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import type { Guest } from '../guest.ts';
import { tasksOf } from './guest-tasks.ts';

const { SIGCHLD, SIGCONT, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU, SIGURG, SIGWINCH } = constants.signals;
const HARMLESS: ReadonlySet<number> = new Set([SIGCHLD, SIGCONT, SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU, SIGURG, SIGWINCH]);
/** The lines of /proc/PID/syscall for rt_sigtimedwait in 64-bit and 32-bit programs. */
const WAITS_FOR_SIGNAL = /^(128|177|421) /;

export function signalEffects(guest: Guest, signals: readonly number[]): SignalEffects {
  const program = tasksOf(guest).find(({ pid }) => pid === guest.spec.pid);
  const [fatal] = program === undefined ? [] : fatalAmong(program.hostPid, signals);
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

/** A signal that kills a process stays pending until the process is gone. */
function isPending(thread: number, signal: number): boolean {
  return includes(readText(`/proc/${thread}/status`), 'ShdPnd', signal);
}

function includes(status: string, set: string, signal: number): boolean {
  const bits = new RegExp(`^${set}:\\s*(\\w+)$`, 'm').exec(status)?.[1] ?? '0';
  return ((BigInt(`0x${bits}`) >> BigInt(signal - 1)) & 1n) === 1n;
}
