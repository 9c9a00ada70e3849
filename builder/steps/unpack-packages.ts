// Downloads the Debian packages of the image and unpacks them into the cache.
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import type { DebReference } from '../formats/print-uris.ts';
import { touch } from '../cache/touch.ts';
import type { AptRoot } from '../host/apt/apt-root.ts';
import { unpackDebs } from '../host/apt/unpack-deb.ts';

/** A Debian package unpacked in the cache. */
export interface UnpackedPackage {
  readonly name: string;
  readonly version: string;
  /** The hash in apt's format, `SHA256:HEX`. */
  readonly hash: string;
  /** The path of the .deb file. */
  readonly deb: string;
  readonly folder: string;
  /** Whether this run has unpacked it. */
  readonly isNew?: boolean;
}

/** Each package gets its own directory, which later builds reuse. */
export async function unpackPackages(
  cache: string,
  apt: AptRoot,
  wanted: readonly DebReference[],
): Promise<UnpackedPackage[]> {
  const files = await apt.fetch(wanted);
  const parent = path.join(cache, 'unpacked');
  await mkdir(parent, { recursive: true });
  const unpacked: UnpackedPackage[] = [];
  for (const [i, deb] of wanted.entries()) {
    const file = files[i] as string;
    const folder = path.join(parent, `${deb.name}-${deb.hash.slice(-16)}`);
    const isNew = apt.fresh || !existsSync(folder);
    if (isNew) await unpackDebs([file], folder);
    await touch([folder]);
    unpacked.push({ name: deb.name, version: deb.version, hash: deb.hash, deb: file, folder, isNew });
  }
  return unpacked;
}
