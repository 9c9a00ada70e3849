// Ends a CRIU process that outlived the agent that started it.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { type Clock, sleep } from '../base/clock.ts';
import { PlumpError } from '../base/errors.ts';
import { GIVE_UP_MS } from '../linux/shim.ts';

const KILL_TIMEOUT_MS = 10_000;
const POLL_INTERVAL_MS = 20;

/**
 * Waits until no CRIU uses this image directory. Afterwards the job's tasks may be running or stopped, but nothing
 * else will stop them again.
 * @param graceMs how long CRIU may take to exit by itself before it is killed
 * @throws PlumpError PLUMP_TIMEOUT if CRIU survives SIGKILL
 */
export async function killStrayCriu(images: string, clock: Clock, graceMs = GIVE_UP_MS): Promise<void> {
  const killAt = clock.now() + graceMs;
  const deadline = killAt + KILL_TIMEOUT_MS;
  for (let pids = findCriuPids(images); pids.length > 0; pids = findCriuPids(images)) {
    if (clock.now() >= killAt) for (const pid of pids) kill(pid);
    if (clock.now() > deadline)
      throw new PlumpError('PLUMP_TIMEOUT', `criu (pid ${pids.join()}) did not exit after SIGKILL`);
    await sleep(clock, POLL_INTERVAL_MS);
  }
}

function findCriuPids(images: string): number[] {
  return readdirSync('/proc').flatMap((name) => {
    const [program = '', ...args] = /^\d+$/.test(name) ? readCommandLine(name) : [];
    return path.basename(program) === 'criu' && args.includes(images) ? [Number(name)] : [];
  });
}

function readCommandLine(pid: string): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'latin1').split('\0');
  } catch {
    // The process has already exited.
    return [];
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // The process has already exited.
  }
}
