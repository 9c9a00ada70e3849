// Remembers the keys that a head has given up, so that an old cluster.key cannot let a lost stick in again.
import { hash } from 'node:crypto';
import path from 'node:path';
import { PATHS } from '../../common/model/paths.ts';
import { writeDurably } from '../../system/linux/files/durable.ts';
import { readText } from '../../system/linux/files/read-text.ts';

/** Each line is the SHA-256 of one key. */
const FILE = path.join(PATHS.headState, 'retired-keys');

export function retireKey(secret: Uint8Array): void {
  writeDurably(FILE, `${readText(FILE)}${hash('sha256', secret)}\n`, 0o600);
}

export function isRetired(secret: Uint8Array): boolean {
  return readText(FILE).includes(hash('sha256', secret));
}
