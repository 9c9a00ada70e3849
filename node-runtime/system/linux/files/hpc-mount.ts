// Mounts and unmounts the tmpfs behind /run/hpc.
import { existsSync, mkdirSync, readdirSync, rmdirSync } from 'node:fs';
import { PlumpError } from '../../../common/base/errors.ts';
import { MOUNT, mount, unmount } from './mounts.ts';
import { readMounts } from './mount-table.ts';

/** The source name identifies the mount as ours. */
const SOURCE = 'plumpos-hpc';
/** Users can write files there, so the size is limited. */
const OPTIONS = 'mode=0755,size=16m';

/**
 * Mounts the tmpfs, or reuses the one that a killed agent left.
 * @throws PlumpError PLUMP_REFUSED if the directory has other content
 */
export function openHpcMount(directory: string): void {
  if (isMounted(directory)) return;
  if (existsSync(directory) && readdirSync(directory).length > 0)
    throw new PlumpError('PLUMP_REFUSED', `${directory} is not empty: it belongs to something else`);
  mkdirSync(directory, { recursive: true });
  mount({
    source: SOURCE,
    target: directory,
    type: 'tmpfs',
    flags: MOUNT.noSuid | MOUNT.noDevices | MOUNT.noExec,
    data: OPTIONS,
  });
}

/** Unmounts and removes the directory if the mount is ours. A process that is still inside sees an empty directory. */
export function closeHpcMount(directory: string): void {
  if (!isMounted(directory)) return;
  unmount(directory);
  rmdirSync(directory);
}

function isMounted(directory: string): boolean {
  return readMounts().some(({ path, source }) => path === directory && source === SOURCE);
}
