import { readdirSync, readFileSync } from 'node:fs';
import { type Clock, sleep } from '../base/clock.ts';
import { PlumpError } from '../base/errors.ts';
import { GIVE_UP_MS } from '../linux/shim.ts';

const KILL_MS = 10_000;
const POLL_INTERVAL_MS = 20;

/**
 * Ends a CRIU that works with these images and has no agent any more: its own was killed. What it had stopped goes on or
 * stands still; nobody else stops it any more.
 * @param giveUpMs it is killed only when it has not ended by itself in this time
 * @throws PlumpError PLUMP_TIMEOUT when it does not end
 */
export async function killStrayCriu(images: string, clock: Clock, giveUpMs = GIVE_UP_MS): Promise<void> {
  const given = clock.now() + giveUpMs;
  const limit = given + KILL_MS;
  for (let pids = strays(images); pids.length > 0; pids = strays(images)) {
    if (clock.now() >= given) for (const pid of pids) kill(pid);
    if (clock.now() > limit) throw new PlumpError('PLUMP_TIMEOUT', `criu (pid ${pids.join()}) does not end`);
    await sleep(clock, POLL_INTERVAL_MS);
  }
}

function strays(images: string): number[] {
  return readdirSync('/proc').flatMap((name) => {
    const words = /^\d+$/.test(name) ? wordsOf(name) : [];
    return words[0] === 'criu' && words.includes(images) ? [Number(name)] : [];
  });
}

function wordsOf(pid: string): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'latin1').split('\0');
  } catch {
    // It has ended meanwhile.
    return [];
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has ended meanwhile.
  }
}
