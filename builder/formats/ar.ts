// Reads and writes an `ar` archive, the container of a Debian package (deb(5)).
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';

const SIGNATURE = '!<arch>\n';
const HEADER_BYTES = 60;

/** Yields an archive of these files, under their base names. The time is in seconds since 1970. */
export async function* arArchive(files: readonly string[], mtime: number): AsyncGenerator<string | Buffer> {
  yield SIGNATURE;
  for (const file of files) {
    const { size } = await stat(file);
    const owner = '0'.padEnd(6).repeat(2);
    yield `${path.basename(file).padEnd(16)}${`${mtime}`.padEnd(12)}${owner}100644  ${`${size}`.padEnd(10)}\`\n`;
    yield* createReadStream(file);
    if (size % 2 === 1) yield '\n';
  }
}

/** Returns the members of an archive, or none if the bytes are something else. */
export function arMembers(archive: Buffer): { name: string; content: Buffer }[] {
  const members = [];
  if (archive.toString('latin1', 0, SIGNATURE.length) !== SIGNATURE) return [];
  for (let at = SIGNATURE.length; at + HEADER_BYTES <= archive.length; ) {
    const field = (start: number, end: number) => archive.toString('latin1', at + start, at + end).trim();
    if (!/^\d+$/.test(field(48, 58))) break;
    const size = Number(field(48, 58));
    const start = at + HEADER_BYTES;
    members.push({ name: field(0, 16).replace(/\/$/, ''), content: archive.subarray(start, start + size) });
    at = start + size + (size % 2);
  }
  return members;
}
