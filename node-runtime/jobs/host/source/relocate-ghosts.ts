// Chooses where and how often a restore recreates a guest's deleted open files.
import { closeSync, existsSync, openSync, readFileSync, readSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import { ghostNames, withMergedGhosts, withNames } from '../../../system/criu/wire/ghost-names.ts';
import { isServed, JOB_PRIVATE_MOUNTS, mountOf } from '../../job/core/home-mounts.ts';
import type { Guest } from '../guest.ts';
import { statLinkedFile } from '../../../system/linux/process/task-files.ts';

/** Enough for the description of a ghost, which can hold the target of a symbolic link. */
const GHOST_HEAD_BYTES = 8192;

/**
 * CRIU recreates such a file under its old name for a moment, which may belong to another file by now, in a directory
 * that may be gone. Each one therefore moves to the topmost directory above it in which the user can write.
 */
export async function relocateGhosts(guest: Pick<Guest, 'paths' | 'spec' | 'ref' | 'record'>): Promise<void> {
  const { paths, spec, ref, record } = guest;
  const [remaps, files] = [`${paths.images}/remap-fpath.img`, `${paths.images}/files.img`];
  if (!existsSync(remaps) || readFileSync(remaps).length === 0) return;
  mergeGhosts(paths.images, remaps);
  const image = readFileSync(files);
  const names = new Map<bigint, string>();
  for (const [id, name] of ghostNames(readFileSync(remaps), image)) {
    const mount = JOB_PRIVATE_MOUNTS.some((own) => name.startsWith(`${own}/`)) ? undefined : mountOf(spec.mounts, name);
    if (mount === undefined || !isServed(mount)) continue;
    const directory = await topmostWritable(record.pid ?? 0, mount.path, name, spec.user.uid);
    if (directory !== undefined)
      names.set(id, path.join(directory, `${C_CONSTANTS.RESTORED_PREFIX}${ref.id}-${ref.generation}-${id}`));
  }
  if (names.size > 0) writeFileSync(files, withNames(image, names));
}

function mergeGhosts(images: string, remaps: string): void {
  const fileOf = (id: bigint) => `${images}/ghost-file-${id.toString(16)}.img`;
  const { image, unused } = withMergedGhosts(readFileSync(remaps), (id) => {
    const [fd, start] = [openSync(fileOf(id), 'r'), Buffer.alloc(GHOST_HEAD_BYTES)];
    try {
      return start.subarray(0, readSync(fd, start));
    } finally {
      closeSync(fd);
    }
  });
  writeFileSync(remaps, image);
  for (const id of unused) rmSync(fileOf(id));
}

async function topmostWritable(pid: number, mount: string, file: string, uid: number): Promise<string | undefined> {
  const parts = path.relative(mount, file).split('/');
  for (let depth = 0; depth < parts.length; depth++) {
    const directory = path.join(mount, ...parts.slice(0, depth));
    const status = await statLinkedFile(pid, `root${directory}`);
    if (status === undefined) return undefined;
    // The bits for writing and searching, of the owner or of everyone.
    const needed = status.uid === uid ? 0o300 : 0o003;
    if (status.kind === 'directory' && (status.mode & needed) === needed) return directory;
  }
  return undefined;
}
