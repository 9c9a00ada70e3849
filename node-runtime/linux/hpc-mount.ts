// Mounts and unmounts the tmpfs behind /run/hpc.
import { existsSync, mkdirSync, readdirSync, rmdirSync } from 'node:fs';
import { PlumpError } from '../base/errors.ts';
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
export function openHpcMount(folder: string): void {
  if (isMounted(folder)) return;
  if (existsSync(folder) && readdirSync(folder).length > 0)
    throw new PlumpError('PLUMP_REFUSED', `${folder} is not empty: it belongs to something else`);
  mkdirSync(folder, { recursive: true });
  mount({
    source: SOURCE,
    target: folder,
    type: 'tmpfs',
    flags: MOUNT.noSuid | MOUNT.noDevices | MOUNT.noExec,
    data: OPTIONS,
  });
}

/** Unmounts and removes the directory if the mount is ours. A process that is still inside sees an empty directory. */
export function closeHpcMount(folder: string): void {
  if (!isMounted(folder)) return;
  unmount(folder);
  rmdirSync(folder);
}

function isMounted(folder: string): boolean {
  return readMounts().some(({ path, source }) => path === folder && source === SOURCE);
}
