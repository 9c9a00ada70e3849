// Chooses the keys that verify Debian's archive.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

const KEYRINGS = ['gpg', 'pgp'].map((suffix) => `usr/share/keyrings/debian-archive-keyring.${suffix}`);
/** A key's user ID names its release, as in "(14/forky)". */
const NEWER_THAN_OURS = /\((1[4-9]|[2-9]\d)\/[a-z]+\)/;
/** The archive, security and release keys of Debian 12 and 13, exported from the package debian-archive-keyring. */
export const OWN_KEYS = path.join(import.meta.dirname, 'debian-archive-keys.asc');

/**
 * Returns the value of a source's Signed-By field: the machine's keyring together with this repository's, because either
 * may have the newer keys. apt would split a path that has a space or a comma. In that case the field holds the keys
 * themselves, which needs apt 2.4 or later, and leaves no room for a keyring.
 * @param given the field of the machine's own source, which stays as it is if it names other keys than Debian's
 */
export function debianKeys(root = '/', ownKeys = OWN_KEYS, given?: string): string {
  if (given !== undefined && !/^\S*\/debian-archive-keyring\.\w+$/.test(given)) return given;
  const keyring = given ?? KEYRINGS.map((file) => path.join(root, file)).find((file) => existsSync(file));
  if (!/[\s,]/.test(ownKeys)) return keyring === undefined ? ownKeys : `${keyring},${ownKeys}`;
  if (keyring !== undefined && NEWER_THAN_OURS.test(readFileSync(keyring, 'latin1'))) return keyring;
  const lines = readFileSync(ownKeys, 'utf8').trim().split(/\r?\n/);
  return lines.map((line) => `\n ${line || '.'}`).join('');
}
