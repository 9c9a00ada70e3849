// Hashes files and directories for cache keys and the manifest.
import { createHash } from 'node:crypto';
import { createReadStream, globSync, lstatSync, readlinkSync } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import path from 'node:path';

/** Returns the hexadecimal SHA-256 of a file. */
export async function hashFile(file: string): Promise<string> {
  const sum = createHash('sha256');
  await pipeline(createReadStream(file), sum);
  return sum.digest('hex');
}

/**
 * Returns a hexadecimal SHA-256 of the names, types, executable bits and contents of the files that match `pattern`.
 * Hidden files are skipped, so this is suitable only for the repository's own directories.
 */
export async function hashFolder(directory: string, pattern = '**/*'): Promise<string> {
  const sum = createHash('sha256');
  for (const name of globSync(pattern, { cwd: directory }).toSorted()) {
    const full = path.join(directory, name);
    const stats = lstatSync(full);
    if (stats.isSymbolicLink()) sum.update(`l ${name} ${readlinkSync(full)}\n`);
    else if (stats.isFile()) sum.update(`f ${name} ${stats.mode & 0o100} ${await hashFile(full)}\n`);
  }
  return sum.digest('hex');
}
