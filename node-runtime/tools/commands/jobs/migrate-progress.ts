// Shows the progress of `plumpos migrate` in one line of the terminal.
import { setTimeout as wait } from 'node:timers/promises';
import type { Io } from '../../../common/cli/verb.ts';
import type { MoveProgress } from '../../../common/model/job/job.ts';
import { bytesText } from '../../../common/terminal/bytes.ts';

const REFRESH_MS = 500;
const BAR_WIDTH = 16;
const CURSOR_UP = '\u001B[A';
const ERASE_LINE = '\u001B[2K';
/** The steps before the freeze that copy no memory. */
const PREPARING = new Set(['begin', 'clear', 'grant', 'look', 'reserve', 'prepare', 'link', 'widen']);

/** Redraws the line until the migration ends, and then erases it. It prints nothing unless stderr is a terminal. */
export async function withProgress<T>(
  io: Pick<Io, 'err' | 'interactive'>,
  poll: () => Promise<MoveProgress>,
  migration: Promise<T>,
): Promise<T> {
  if (!io.interactive) return await migration;
  const done = new AbortController();
  let erase = '';
  const redraw = async () => {
    for (;;) {
      await wait(REFRESH_MS, undefined, { signal: done.signal });
      const progress = await poll().catch(() => undefined);
      done.signal.throwIfAborted();
      if (progress === undefined) continue;
      io.err(`${erase}${progressText(progress)}`);
      erase = `${CURSOR_UP}${ERASE_LINE}`;
    }
  };
  redraw().catch(() => {});
  try {
    return await migration;
  } finally {
    done.abort();
    if (erase !== '') io.err(`${erase}${CURSOR_UP}`);
  }
}

export function progressText({ to, step, round, sentBytes = 0, dueBytes = 0 }: MoveProgress): string {
  if (step === undefined) return 'waiting';
  if (PREPARING.has(step)) return `preparing ${to}`;
  const phase = step === 'precopy' ? `running, round ${round}` : `paused, ${step}`;
  if (dueBytes === 0) return `to ${to}: ${phase}`;
  const bar = '#'.repeat(Math.min(BAR_WIDTH, Math.floor((BAR_WIDTH * sentBytes) / dueBytes))).padEnd(BAR_WIDTH, '.');
  return `to ${to}: [${bar}] ${bytesText(sentBytes)} of ${bytesText(dueBytes)}, ${phase}`;
}
