// Hashes files and directories for cache keys and the manifest.
import { createHash, hash } from 'node:crypto';
import { globSync, lstatSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import path from 'node:path';

const LARGE_BYTES = 2 ** 20;
/** A file's times advance in steps, so a change just after a younger one might not show in them. */
const MIN_AGE_MS = 2000;

/** A build needs the hashes of its large files several times. The key changes with every change of a file. */
const largeHashes = new Map<string, Promise<string>>();

/** Returns the hexadecimal SHA-256 of a file. */
export async function hashFile(file: string): Promise<string> {
  const stats = statSync(file);
  if (stats.isFile() && stats.size < LARGE_BYTES) return hash('sha256', readFileSync(file));
  if (!stats.isFile() || Date.now() - stats.ctimeMs < MIN_AGE_MS) return await hashLarge(file);
  const key = [stats.dev, stats.ino, stats.size, stats.mtimeMs, stats.ctimeMs].join(' ');
  const result = largeHashes.get(key) ?? hashLarge(file);
  largeHashes.set(key, result);
  return await result;
}

/** It reuses one buffer, because collecting new ones would take as long as the hashing. */
async function hashLarge(file: string): Promise<string> {
  const sum = createHash('sha256');
  const buffer = Buffer.allocUnsafe(LARGE_BYTES);
  await using handle = await open(file);
  for (;;) {
    const { bytesRead } = await handle.read(buffer, 0, buffer.length, null);
    if (bytesRead === 0) return sum.digest('hex');
    sum.update(buffer.subarray(0, bytesRead));
  }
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
