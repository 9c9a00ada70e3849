// The name by which Slurm's commands call this PC.
import os from 'node:os';

/** Returns the host name without its domain. Inside a job, that is the name of its home. */
export function homeName(): string {
  return os.hostname().replace(/\..*/, '');
}
