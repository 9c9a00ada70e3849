// Writes an `ar` archive, the container of a Debian package (deb(5)).
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';

/** Yields an archive of these files, under their base names. The time is in seconds since 1970. */
export async function* arArchive(files: readonly string[], mtime: number): AsyncGenerator<string | Buffer> {
  yield '!<arch>\n';
  for (const file of files) {
    const { size } = await stat(file);
    const owner = '0'.padEnd(6).repeat(2);
    yield `${path.basename(file).padEnd(16)}${`${mtime}`.padEnd(12)}${owner}100644  ${`${size}`.padEnd(10)}\`\n`;
    yield* createReadStream(file);
    if (size % 2 === 1) yield '\n';
  }
}
