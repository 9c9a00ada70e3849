// Tells a machine's runtime state from the disks and shares that desktops mount among it.
import { isWithin } from '../base/is-within.ts';

/** Whether a path is in the mount that holds a user's network shares under GNOME. */
export function isInGnomeShares(path: string): boolean {
  return /^\/run\/user\/\d+\/gvfs(?:\/|$)/.test(path);
}

/** Whether a path is in /run, which a job sees only if it always stays at home, and not on a disk or share there. */
export function isRuntimeState(path: string): boolean {
  return isWithin(path, '/run') && !isWithin(path, '/run/media') && !isInGnomeShares(path);
}
