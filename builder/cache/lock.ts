// A lock file that serialises access to a directory between plumpos processes.
import { readFileSync } from 'node:fs';
import { open, readFile, rm } from 'node:fs/promises';
import { systemClock, sleep } from '#runtime/common/base/clock.ts';
import { parseProcessStat } from '#runtime/common/base/process-stat.ts';

const POLL_INTERVAL_MS = 200;

export interface LockOptions {
  readonly signal?: AbortSignal | undefined;
  /** Called once if the lock is busy, with a text that names its owner. */
  notice?(text: string): void;
}

/**
 * Waits for a lock and holds it until the result is disposed. A lock whose owner has exited is taken over.
 * @param file the path of the lock file, whose directory must exist.
 */
export async function lock(file: string, { signal, notice }: LockOptions = {}): Promise<AsyncDisposable> {
  const clock = systemClock();
  for (let notified = false; ; ) {
    try {
      const handle = await open(file, 'wx');
      await handle.writeFile(`${process.pid} ${startTimeOf(process.pid)}`);
      await handle.close();
      return { [Symbol.asyncDispose]: () => rm(file, { force: true }) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    const owner = await ownerOf(file);
    if (owner === 'gone') await rm(file, { force: true });
    else if (owner !== 'none') {
      if (!notified) notice?.(`waiting for another plumpos (process ${owner}), which holds ${file}`);
      notified = true;
      await sleep(clock, POLL_INTERVAL_MS, signal);
    }
  }
}

/** Returns the owner's PID, 'gone' if the lock is stale, or 'none' if it has just been released. */
async function ownerOf(file: string): Promise<number | 'gone' | 'none'> {
  const text = await readIfExists(file);
  if (text === undefined) return 'none';
  const [, pid = '', started] = /^(\d+)(?: (\d+))?$/.exec(text) ?? [];
  if (pid === '') {
    // The owner has not written the file yet, or crashed before it could. Wait briefly to find out which.
    await sleep(systemClock(), POLL_INTERVAL_MS);
    return (await readIfExists(file)) === text ? 'gone' : await ownerOf(file);
  }
  return isAlive(Number(pid), started) ? Number(pid) : 'gone';
}

async function readIfExists(file: string): Promise<string | undefined> {
  try {
    return await readFile(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Compares start times, so that a reused PID is not mistaken for the owner. */
function isAlive(pid: number, started: string | undefined): boolean {
  const now = startTimeOf(pid);
  if (now !== undefined && started !== undefined) return now === started;
  // /proc may hide the processes of other users.
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH';
  }
}

/** Returns the start time of the process in clock ticks since boot. */
function startTimeOf(pid: number): string | undefined {
  try {
    return parseProcessStat(readFileSync(`/proc/${pid}/stat`, 'latin1'))?.start;
  } catch {
    return undefined;
  }
}
