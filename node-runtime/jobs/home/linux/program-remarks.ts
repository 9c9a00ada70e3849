// Warns about programs that need privileges which a job does not get.
import { statSync } from 'node:fs';
import { dlopen } from 'node:ffi';
import path from 'node:path';
import { textOf } from '../../../common/base/byte-text.ts';
import { withFileOn } from './file-on-mount.ts';

const SETUID = 0o4000;
const SETGID = 0o2000;
/** Every program in /snap/bin is a link to this one, which starts it through the privileged snap-confine. */
const SNAP = '/usr/bin/snap';

const { functions: libc } = dlopen(null, {
  getxattr: { arguments: ['string', 'string', 'pointer', 'u64'], return: 'i64' },
});

/**
 * Returns the warnings that `plumpos run` prints before it starts the program.
 * @param name the program's name as the user typed it
 * @param file its resolved path, as bytes (latin1)
 * @param mount the mount point of the local file system that should contain it, as bytes (latin1)
 */
export function programRemarks(name: string, file: string, mount: string): string[] {
  if (file === SNAP && path.basename(name) !== 'snap')
    return [`${name} is a snap, and snaps need privileges and cannot start in a job: install it in another form`];
  const privilege = withFileOn(textOf(mount), textOf(file), privilegeOf);
  return privilege === undefined ? [] : [`${name} ${privilege}: in a job it runs without that privilege`];
}

function privilegeOf(file: string): string | undefined {
  const mode = statSync(file, { throwIfNoEntry: false })?.mode ?? 0;
  if (mode & SETUID) return 'is setuid';
  if (mode & SETGID) return 'is setgid';
  // With a buffer size of 0, getxattr returns the length of the value, or -1 if there is none.
  return libc.getxattr(file, 'security.capability', null, 0n) > 0n ? 'has file capabilities' : undefined;
}
