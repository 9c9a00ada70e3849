// Chooses the keys that verify Debian's archive.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';

const KEYRINGS = ['gpg', 'pgp'].map((suffix) => `usr/share/keyrings/debian-archive-keyring.${suffix}`);
/** A key's user ID names its release, as in "(12/bookworm)". Debian 12's keys also sign the next two releases. */
const RECENT_KEY = /\((1[2-9]|[2-9]\d)\/[a-z]+\)/;
/** The archive, security and release keys of Debian 12 and 13, exported from the package debian-archive-keyring. */
const OWN_KEYS = path.join(import.meta.dirname, 'debian-archive-keys.asc');

/**
 * Returns the value of a source's Signed-By field: the path of the machine's keyring if that is recent, because Debian
 * updates it, and otherwise the path of this repository's key file. apt would split a path that has a space or a comma.
 * In that case the field holds the keys themselves, which needs apt 2.4 or later.
 */
export function debianKeys(root = '/', ownKeys = OWN_KEYS): string {
  const keyring = KEYRINGS.map((file) => path.join(root, file)).find((file) => existsSync(file));
  if (keyring !== undefined && RECENT_KEY.test(readFileSync(keyring, 'latin1'))) return keyring;
  if (!/[\s,]/.test(ownKeys)) return ownKeys;
  const lines = readFileSync(ownKeys, 'utf8').trim().split(/\r?\n/);
  return lines.map((line) => `\n ${line || '.'}`).join('');
}
