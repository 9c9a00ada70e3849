// Writes the files of finished jobs to this PC's disks, so that a power cut cannot undo a job that is on record.
import { accessSync, constants, statSync } from 'node:fs';
import { textOf } from '../../../common/base/byte-text.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { mountsAtLastChange } from '../../../system/linux/files/mount-table.ts';
import { runCommand } from '../../../system/linux/process/run-command.ts';

/** A file on a network file system has reached its server when it is closed. */
const DISK_TYPE = /^(?:ext[234]|xfs|btrfs|bcachefs|f2fs|jfs|reiserfs|zfs|vfat|exfat|ntfs3|fuseblk)$/;
/** A slow USB stick can take this long for what the kernel has cached. */
const TIMEOUT_MS = 3_600_000;

/**
 * Flushes every writable disk, because nothing records which ones a job has used.
 * @param directories stand in for a mount point above them that the user may not read
 * @throws PlumpError PLUMP_DISK
 */
export async function flushDisks(directories: readonly string[]): Promise<void> {
  const disks = mountsAtLastChange().filter(({ type, options }) => DISK_TYPE.test(type) && options.includes('rw'));
  const paths = [...Map.groupBy(disks, ({ device }) => device).values()].flatMap((mounts) => {
    const points = mounts.map(({ path }) => textOf(path));
    const below = directories.filter((each) =>
      points.some((point) => `${each}/`.startsWith(point.replace(/\/?$/, '/'))),
    );
    return [...points, ...below].find(isReadableDirectory) ?? [];
  });
  if (paths.length === 0) return;
  await runCommand('/bin/sync', ['-f', '--', ...paths], { timeoutMs: TIMEOUT_MS }).catch((cause: unknown) => {
    throw new PlumpError('PLUMP_DISK', `cannot write the jobs' files to the disk: ${messageOf(cause)}`, { cause });
  });
}

function isReadableDirectory(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return statSync(path).isDirectory();
  } catch {
    return false;
  }
}
