// Reads the limit of this machine's PIDs.
import { MAX_PID } from '../../../common/model/job/job-spec.ts';
import { readText } from '../files/read-text.ts';

/** Every new PID is below this number. */
export function readPidMax(): number {
  return Number(readText('/proc/sys/kernel/pid_max')) || MAX_PID;
}
