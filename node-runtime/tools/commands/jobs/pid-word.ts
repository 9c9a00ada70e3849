// Parses the PID argument of the job commands.
import { PlumpError } from '../../../common/base/errors.ts';

/** @throws PlumpError PLUMP_USAGE */
export function pidOf(arg: string | undefined, verb: string): number {
  const pid = Number(arg);
  if (arg !== undefined && /^\d{1,7}$/.test(arg) && pid >= 1) return pid;
  const what = arg === undefined ? 'a PID is needed' : `'${arg}' is not a PID`;
  throw new PlumpError('PLUMP_USAGE', `plumpos ${verb}: ${what}`, { hint: "'plumpos ps' lists your jobs" });
}
