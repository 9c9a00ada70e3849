// Finds the build outputs and the join code that a lab starts with.

import path from 'node:path';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { readKeyIfThere } from '../../host/cluster-key.ts';
import { type Arch, OUTPUTS } from '../../plan/arch.ts';
import { checkPxe, readOwnImage } from '../own-image.ts';

/** The files of one build. */
export interface LabImage {
  readonly iso: string;
  /** The TFTP root beside the ISO. */
  readonly pxe: string;
  /** The archive of programs for heads. */
  readonly head: string;
  /** Join code of the cluster. */
  readonly join: string;
  /** Whether the ISO contains the join code. If not, nodes join only when the network boot or QEMU supplies it. */
  readonly joinInIso: boolean;
}

/**
 * Checks the files of a build. The join code comes from the ISO or, if that has none, from `keyFile`.
 * @throws PlumpError PLUMP_IMAGE if files are missing or from different builds, PLUMP_KEY if there is no join code.
 */
export async function readLabImage(iso: string, keyFile: string, arch: Arch = 'amd64'): Promise<LabImage> {
  const image = await readOwnImage(iso);
  if (image.arch !== arch)
    throw new PlumpError('PLUMP_IMAGE', `${iso} is an image for ${image.arch}, not for ${arch}`, {
      hint: `--iso takes the 64-bit image; with --arch i586, nodes start the ${OUTPUTS.i586.iso} beside it`,
    });
  const out = path.dirname(iso);
  const pxe = path.join(out, OUTPUTS[arch].pxe);
  await checkPxe(pxe, iso, image);
  const head = path.join(out, 'head.tar.zst');
  const join = image.join ?? (await readKeyIfThere(keyFile));
  if (join === undefined)
    throw new PlumpError('PLUMP_KEY', `${iso} holds no cluster secret, and there is no ${keyFile}`, {
      hint: "build it without --no-key, or 'plumpos key new' makes a key",
    });
  return { iso, pxe, head, join, joinInIso: image.join !== undefined };
}

/** Finds the 32-bit image beside the 64-bit one. @throws PlumpError PLUMP_KEY if it belongs to another cluster. */
export async function read32BitImage(main: LabImage, keyFile: string): Promise<LabImage> {
  const image = await readLabImage(path.join(path.dirname(main.iso), OUTPUTS.i586.iso), keyFile, 'i586');
  if (image.join === main.join) return image;
  throw new PlumpError('PLUMP_KEY', `${image.iso} and ${main.iso} hold different cluster secrets`, {
    hint: 'build both images again with the same cluster.key',
  });
}
