// Waits while an archive answers 429 or 503. It also runs on Node.js 18.
import { setTimeout as sleep } from 'node:timers/promises';
import { PlumpError } from '#runtime/common/base/errors.ts';

/** The backoff starts at one second and doubles, so these take about a minute. */
const MAX_WAITS_WITHOUT_PROGRESS = 6;
const MAX_WAIT_SECONDS = 600;

export class BusyServerError extends PlumpError {
  readonly answer: string;
  readonly retrySeconds: number;

  /** @param retryAfter the server's header, with seconds or a date */
  constructor(answer: string, retryAfter: string | null | undefined, cause?: unknown) {
    super('PLUMP_FETCH', `the Debian archive is busy, and answers ${answer}`, {
      hint: 'run the command again later, which keeps what it has fetched, or name a mirror with --mirror URL or PLUMPOS_MIRROR',
      cause,
    });
    this.answer = answer;
    const text = retryAfter?.trim() ?? '';
    this.retrySeconds = (/^\d+$/.test(text) ? Number(text) : Math.ceil((Date.parse(text) - Date.now()) / 1000)) || 0;
  }
}

/** Whether the build may go on without an optional part after this error. A busy archive still has the part. */
export function isPartUnavailable(error: unknown): boolean {
  if (!(error instanceof PlumpError) || error instanceof BusyServerError) return false;
  return ['PLUMP_FETCH', 'PLUMP_PACKAGE'].includes(error.code);
}

export interface Waiting {
  readonly signal?: AbortSignal | undefined;
  notice?(text: string): void;
}

/** @param progress returns a number that grows with each file that has arrived */
export async function whileBusy<T>(
  work: () => Promise<T>,
  waiting: Waiting,
  progress: () => Promise<number> = async () => 0,
): Promise<T> {
  for (let waits = 0, reached = 0; ; waits++) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof BusyServerError)) throw error;
      const now = await progress();
      if (now > reached) [waits, reached] = [0, now];
      const seconds = Math.max(error.retrySeconds, 2 ** waits);
      if (waits === MAX_WAITS_WITHOUT_PROGRESS || seconds > MAX_WAIT_SECONDS) throw error;
      waiting.notice?.(`the Debian archive answers ${error.answer}; waiting ${seconds} s`);
      await sleep(1000 * seconds, undefined, { signal: waiting.signal }).catch(() => waiting.signal?.throwIfAborted());
    }
  }
}
