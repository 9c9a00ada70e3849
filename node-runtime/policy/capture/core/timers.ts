// The POSIX timers of a captured process.
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import type { PosixTimer, ProcessFacts } from './process.ts';
import { type Step, step } from './step.ts';

const ENTRY = /^ID: (\d+)\nsignal: (\d+)\/(\w+)\nnotify: (\w+)\/(pid|tid)\.(\d+)\nClockID: (-?\d+)$/gm;
/** The values of sigev_notify. */
const NOTIFY = ['signal', 'none', 'thread'];
const SIGEV_THREAD_ID = 4;
/** The real-time, monotonic, boot and atomic clocks, and both numbers of the process's own CPU clock. */
export const CLOCKS: readonly number[] = [0, 1, 7, 11, 2, -6];
/** A timer gets its number again only by counting up to it. */
const MAX_ID = 10_000;

/** Parses /proc/PID/timers. */
export function parseTimers(text: string): PosixTimer[] {
  const timers = [...text.matchAll(ENTRY)].map(([, id, signal, value, notify = '', receiver, tid, clock]) => ({
    id: Number(id),
    clock: Number(clock),
    notify: receiver === 'tid' ? SIGEV_THREAD_ID : NOTIFY.indexOf(notify),
    signal: Number(signal),
    tid: Number(tid),
    value: BigInt(`0x${value}`),
  }));
  return timers.toSorted((a, b) => a.id - b.id);
}

export function timerObstacles({ timers }: ProcessFacts): Obstacle[] {
  return timers.flatMap(({ id, clock }) => {
    if (!CLOCKS.includes(clock)) return obstacle('timer-clock');
    return id > MAX_ID ? obstacle('timer-count', { number: MAX_ID }) : [];
  });
}

export function timerSteps({ pid, timers }: ProcessFacts): Step[] {
  return timers.map(({ id, clock, notify, signal, tid, value }) =>
    step(`copying a timer of process ${pid}`, 'timer', pid, id, clock, notify, signal, tid, value),
  );
}
