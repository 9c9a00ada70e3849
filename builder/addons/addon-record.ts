// The record that `plumpos package add` writes as the first file of each tarball that it makes.
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream';
import { text as readText } from 'node:stream/consumers';
import { createZstdDecompress } from 'node:zlib';
import { type Decoded, integer, list, object, text } from '#runtime/common/base/decoder.ts';
import { readTar } from '../formats/tarball.ts';

const RECORD_DIRECTORY = 'usr/share/plumpos/addons';
const MAX_RECORD_BYTES = 2 ** 20;

const decodeRecord = object({
  format: integer(1, 1),
  name: text(),
  suite: text(),
  /** The packages that the user named. */
  named: list(text()),
  packages: list(object({ name: text(), version: text(), hash: text() })),
});

export type AddonRecord = Decoded<typeof decodeRecord>;

export function recordPath(name: string): string {
  return `${RECORD_DIRECTORY}/${name}.json`;
}

export function isRecordPath(file: string): boolean {
  return file.startsWith(`${RECORD_DIRECTORY}/`);
}

/** Returns undefined for a tarball that was made in another way, and for one that is missing or unreadable. */
export async function readAddonRecord(tarball: string): Promise<AddonRecord | undefined> {
  if (!tarball.endsWith('.tar.zst')) return undefined;
  try {
    const stream = pipeline(createReadStream(tarball), createZstdDecompress(), () => {});
    for await (const item of readTar(stream, tarball)) {
      const { path, size } = item.entry;
      if (!isRecordPath(path) || size > MAX_RECORD_BYTES) return undefined;
      return decodeRecord(JSON.parse(await readText(item.content())), path);
    }
  } catch {
    // The build reports what is wrong with the tarball.
  }
  return undefined;
}
