// Copies a guest's deleted open files on NFS into the images of a checkpoint.
import { appendFileSync, constants, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { open, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { textOf } from '../base/byte-text.ts';
import { PlumpError } from '../base/errors.ts';
import { GHOST_LIMIT_MB } from '../criu/criu-args.ts';
import { ghostHead, type LinkedFile, linkedFiles, withGhosts } from '../criu/wire/linked-files.ts';
import { mountOf } from '../job/core/home-mounts.ts';
import type { Guest } from './guest.ts';

/** CRIU numbers its own ghost files from 1. */
const FIRST_GHOST_ID = 0x1_0000n;
const CHUNK_BYTES = 256 * 1024;

/**
 * NFS keeps a deleted open file under a hidden name, and CRIU only gives it a second link. That serves a migration. A
 * checkpoint needs the contents, because the job goes on changing the file and closes it at some point.
 * @throws PlumpError PLUMP_REFUSED if such a file is too large, or is still reachable by another name
 */
export async function copyDeletedFiles(guest: Guest): Promise<void> {
  const { images } = guest.paths;
  const remaps = `${images}/remap-fpath.img`;
  if (!existsSync(remaps) || readFileSync(remaps).length === 0) return;
  const files = linkedFiles(readFileSync(remaps), readFileSync(`${images}/files.img`));
  const ghosts = new Map<bigint, bigint>();
  // Each opening of a file has a link of its own, and all of them have the same hidden name.
  for (const [index, same] of [...Map.groupBy(files, ({ name }) => name).values()].entries()) {
    const ghost = FIRST_GHOST_ID + BigInt(index);
    await copy(guest, same, `${images}/ghost-file-${ghost.toString(16)}.img`);
    for (const { id } of same) ghosts.set(id, ghost);
  }
  writeFileSync(remaps, withGhosts(readFileSync(remaps), ghosts));
  for (const { link } of files) await rm(inside(guest, link), { force: true });
}

async function copy(guest: Guest, same: readonly LinkedFile[], image: string): Promise<void> {
  const [{ name, link }] = same as [LinkedFile];
  const refuse = (why: string) =>
    new PlumpError('PLUMP_REFUSED', `cannot save the job's deleted file in ${textOf(path.dirname(name))}: ${why}`);
  await using file = await open(inside(guest, link), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  const status = await file.stat();
  // A symbolic link on the way could lead out of home's files, which are the only ones with the user's rights.
  const mount = await stat(inside(guest, mountOf(guest.spec.mounts, link)?.path ?? '/'));
  if (!status.isFile() || status.dev !== mount.dev) throw refuse('it is not a regular file');
  if (!path.basename(name).startsWith('.nfs') || status.nlink > 1 + same.length) throw refuse('it has another name');
  if (status.size > GHOST_LIMIT_MB * 2 ** 20) throw refuse(`it is larger than ${GHOST_LIMIT_MB} MB`);
  writeFileSync(image, ghostHead({ ...guest.spec.user, mode: status.mode }), { mode: 0o600 });
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  for (let read = await file.read(buffer); read.bytesRead > 0; read = await file.read(buffer))
    appendFileSync(image, buffer.subarray(0, read.bytesRead));
}

function inside({ record }: Guest, name: string): Buffer {
  return Buffer.from(`/proc/${record.pid}/root${name}`, 'latin1');
}
