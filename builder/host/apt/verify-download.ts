// Verifies a downloaded file against apt's description of it.
import { stat } from 'node:fs/promises';
import { hashFile } from '../../cache/hash-files.ts';
import type { DebReference } from '../../formats/print-uris.ts';

/** Checks that the file exists and has the size and the hash that the signed index lists. */
export async function verifyDownload(file: string, listed: Pick<DebReference, 'size' | 'hash'>): Promise<boolean> {
  if ((await stat(file).catch(() => undefined))?.size !== listed.size) return false;
  return `SHA256:${await hashFile(file)}` === listed.hash;
}
