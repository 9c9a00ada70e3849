// Reads the ID and the kernels of a PlumpOS ISO, and checks that a TFTP root belongs to it.

import { open, readFile } from 'node:fs/promises';
import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { openIso } from '#runtime/common/model/image/iso.ts';
import { readAt } from '#runtime/common/model/image/read-at.ts';
import { type Arch, OUTPUTS } from '../plan/arch.ts';

export interface OwnImage {
  /** Image id. */
  readonly id: string;
  readonly arch: Arch;
  /** The kernel names in menu order. The first is the default. */
  readonly kernels: readonly string[];
  /** Its join code, unless it was built without one. */
  readonly join: string | undefined;
}

/**
 * Reads an ISO file without mounting it.
 * @throws PlumpError PLUMP_IMAGE if it is unreadable or not a PlumpOS image.
 */
export async function readOwnImage(iso: string): Promise<OwnImage> {
  await using file = await open(iso).catch((cause: NodeJS.ErrnoException) => {
    const missing = cause.code === 'ENOENT';
    const message = missing ? `there is no image ${iso}` : `${iso} cannot be read: ${cause.message}`;
    throw new PlumpError('PLUMP_IMAGE', message, {
      cause,
      ...(missing ? { hint: `${buildCommand(iso)} makes it` } : {}),
    });
  });
  const state = await file.stat();
  if (state.isDirectory()) throw new PlumpError('PLUMP_IMAGE', `${iso} is a directory, not an image`);
  const image = await openIso(readAt(file));
  if (image !== undefined && state.isFile() && state.size < image.size)
    throw new PlumpError('PLUMP_IMAGE', `${iso} is truncated: it has ${state.size} of ${image.size} bytes`, {
      hint: 'copy it again',
    });
  const id = (await image?.file('plumpos/id'))?.toString().trim();
  if (!id)
    throw new PlumpError('PLUMP_IMAGE', `${iso} is not an image of PlumpOS`, { hint: './plumpos build makes one' });
  const menu = (await image?.file('isolinux/isolinux.cfg'))?.toString() ?? '';
  const arch = (await image?.file('plumpos/arch'))?.toString().trim() === 'i586' ? 'i586' : 'amd64';
  // JSON.parse would quote the key in its error about a damaged file.
  const join = /"join": ?"([^"]+)"/.exec((await image?.file('plumpos/config.json'))?.toString() ?? '')?.[1];
  return { id, arch, join, kernels: [...menu.matchAll(/^LABEL ([\w.]+)$/gm)].map(([, name = '']) => name) };
}

const MAX_KERNEL_BYTES = 256 * 2 ** 20;

/** Returns the bzImage of the default kernel. @throws PlumpError PLUMP_IMAGE */
export async function readFirstKernel(iso: string): Promise<Uint8Array> {
  const [name] = (await readOwnImage(iso)).kernels;
  await using file = await open(iso);
  const kernel = await (await openIso(readAt(file)))?.file(`boot/${name}/vmlinuz`, MAX_KERNEL_BYTES);
  if (kernel === undefined) throw new PlumpError('PLUMP_IMAGE', `${iso} lacks the first kernel of its menu`);
  return kernel;
}

/** @throws PlumpError PLUMP_IMAGE when a TFTP root was not built together with the image */
export async function checkPxe(pxe: string, iso: string, image: OwnImage): Promise<void> {
  const id = await readFile(path.join(pxe, 'plumpos/id'), 'utf8').catch(() => undefined);
  if (id === undefined)
    throw new PlumpError('PLUMP_IMAGE', `there is no TFTP root at ${pxe}`, {
      hint: `${buildCommand(iso)} makes it beside the ISO`,
    });
  if (id.trim() !== image.id)
    throw new PlumpError('PLUMP_IMAGE', `${pxe} and ${iso} are from different builds`, {
      hint: `run ${buildCommand(iso)}`,
    });
}

function buildCommand(iso: string): string {
  return path.basename(iso) === OUTPUTS.i586.iso ? './plumpos build --arch i586' : './plumpos build';
}
