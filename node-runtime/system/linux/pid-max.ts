// Reads the limit of this machine's PIDs.
import { MAX_PID } from '../../common/model/job-spec.ts';
import { readText } from './read-text.ts';

/** Every new PID is below this number. */
export function readPidMax(): number {
  return Number(readText('/proc/sys/kernel/pid_max')) || MAX_PID;
}
