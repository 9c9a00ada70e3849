// Measures how much of this machine's CPUs is unused.
import os from 'node:os';

/** Returns a function that tells how many CPUs were idle on average since its last call. */
export function idleMeter(): () => number {
  const read = () => ({ at: performance.now(), idleMs: os.cpus().reduce((sum, { times }) => sum + times.idle, 0) });
  let last = read();
  return () => {
    const before = last;
    last = read();
    return (last.idleMs - before.idleMs) / (last.at - before.at);
  };
}
