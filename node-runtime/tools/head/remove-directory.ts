// Deletes a directory of PlumpOS without deleting through a mount below it.
import { rmSync } from 'node:fs';
import { PlumpError } from '../../common/base/errors.ts';
import { readMounts } from '../../system/linux/files/mount-table.ts';
import { unmount } from '../../system/linux/files/mounts.ts';

/**
 * Unmounts everything below the directory, then deletes it. A killed agent may have left an export there, which is a
 * bind mount of the machine's root, and deleting through it would erase the machine.
 * @throws PlumpError PLUMP_SYSTEM if a mount remains; nothing is deleted then
 */
export function removeDirectory(directory: string): void {
  for (const path of mountsBelow(directory)) unmount(path);
  const [remaining] = mountsBelow(directory);
  if (remaining !== undefined)
    throw new PlumpError('PLUMP_SYSTEM', `cannot remove ${directory}: ${remaining} is still mounted`);
  rmSync(directory, { recursive: true, force: true });
}

/** Returns the most recent mount first. */
function mountsBelow(directory: string): string[] {
  return readMounts()
    .map(({ path }) => path)
    .filter((path) => path === directory || path.startsWith(`${directory}/`))
    .toReversed();
}
