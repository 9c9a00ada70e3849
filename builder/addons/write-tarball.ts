// Writes a compressed add-on tarball.
import { createWriteStream } from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { constants, createZstdCompress } from 'node:zlib';
import { type TarAttributes, TarWriter } from '../formats/tar-writer.ts';

/** Writes the entries that `fill` adds to `out`, with zstd. The file is on the disk when this returns. */
export async function writeTarball(out: string, fill: (tar: TarWriter) => Promise<void>): Promise<void> {
  const tar = new TarWriter();
  const filling = fill(tar).then(
    () => tar.end(),
    (error: Error) => tar.fail(error),
  );
  const zstd = createZstdCompress({ params: { [constants.ZSTD_c_checksumFlag]: 1 } });
  await pipeline(tar.stream, zstd, createWriteStream(out, { flush: true }));
  await filling;
}

/** Adds a file whose content is in memory. */
export function addText(
  tar: TarWriter,
  file: string,
  attributes: TarAttributes,
  content: string | Buffer,
): Promise<void> {
  return tar.file(file, attributes, Buffer.byteLength(content), Readable.from([Buffer.from(content)]));
}
