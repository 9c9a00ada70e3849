// Parses the PID argument of the job commands.
import { PlumpError } from '../base/errors.ts';

/** @throws PlumpError PLUMP_USAGE */
export function pidOf(word: string | undefined, verb: string): number {
  const pid = Number(word);
  if (word !== undefined && /^\d{1,7}$/.test(word) && pid >= 1) return pid;
  const what = word === undefined ? 'a PID is needed' : `'${word}' is not a PID`;
  throw new PlumpError('PLUMP_USAGE', `plumpos ${verb}: ${what}`, { hint: "'plumpos ps' lists your jobs" });
}
