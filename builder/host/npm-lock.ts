// Identifies the npm packages in use. A clone has package-lock.json; a copy that npm installed does not.
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { hashFile, hashFolder } from '../cache/hash-files.ts';

const LOCK_FILE = 'package-lock.json';

type LockedPackages = Readonly<Record<string, { readonly integrity?: string }>>;

/** A hash that changes when the version of any dependency changes. */
export async function dependencyHash(root: string): Promise<string> {
  const lock = path.join(root, LOCK_FILE);
  return existsSync(lock) ? await hashFile(lock) : await hashFolder(path.join(root, 'node_modules'), '**/package.json');
}

/** The entries of the lock file, keyed by `node_modules/NAME`. Empty if there is no lock file. */
export async function lockedPackages(root: string): Promise<LockedPackages> {
  const lock = path.join(root, LOCK_FILE);
  if (!existsSync(lock)) return {};
  return (JSON.parse(await readFile(lock, 'utf8')) as { packages: LockedPackages }).packages;
}
