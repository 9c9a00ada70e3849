// Gives users directories of their own below the state directory, which only root may enter.
import { chmodSync, chownSync, lstatSync, mkdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { MOUNT, mount, unmount } from './mounts.ts';

/** Makes a directory of root's reachable at `target`. The mount stays when the agent stops. */
export function mountForUsers(directory: string, target: string): void {
  mkdirSync(directory, { recursive: true });
  mkdirSync(target, { recursive: true, mode: 0o700 });
  const [stored, mounted] = [statSync(directory), statSync(target)];
  if (stored.dev === mounted.dev && stored.ino === mounted.ino) return;
  chmodSync(directory, 0o711);
  unmount(target);
  mount({ source: directory, target, flags: MOUNT.bind });
}

/** Gives a user her own directory below one of root's. Returns whether it is new. */
export function makeUserDirectory(parent: string, uid: number, gid: number): boolean {
  const directory = path.join(parent, `${uid}`);
  if (lstatSync(directory, { throwIfNoEntry: false })?.uid === uid) return false;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  chownSync(directory, uid, gid);
  return true;
}
