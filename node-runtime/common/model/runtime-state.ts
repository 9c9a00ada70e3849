// Tells a machine's runtime state from the disks that desktops mount among it.
import { isWithin } from '../base/is-within.ts';

/** Whether a path is in /run, which a job sees only if it always stays at home, and not in /run/media. */
export function isRuntimeState(path: string): boolean {
  return isWithin(path, '/run') && !isWithin(path, '/run/media');
}
