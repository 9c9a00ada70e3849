// Verifies a downloaded package file against apt's description of it.
import { stat } from 'node:fs/promises';
import { hashFile } from '../../cache/hash-files.ts';
import type { DebReference } from '../../formats/print-uris.ts';

/** Checks that the file exists and has the right size, and optionally the right hash. */
export async function verifyDeb(
  file: string,
  deb: Pick<DebReference, 'size' | 'hash'>,
  checkHash: boolean,
): Promise<boolean> {
  if ((await stat(file).catch(() => undefined))?.size !== deb.size) return false;
  return !checkHash || `SHA256:${await hashFile(file)}` === deb.hash;
}
