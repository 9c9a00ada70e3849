// Wraps mount(2) and related system calls.
import { dlopen, getInt32 } from 'node:ffi';
import { getSystemErrorMessage } from 'node:util';
import { PlumpError } from '../base/errors.ts';

/** Flags of mount(2). */
export const MOUNT = {
  readOnly: 1,
  noSuid: 2,
  noDevices: 4,
  noExec: 8,
  remount: 32,
  bind: 4096,
  unbindable: 1 << 17,
  private: 1 << 18,
} as const;

const MNT_FORCE = 1;
const MNT_DETACH = 2;
const EINVAL = 22;
const ENOENT = 2;
const AT_FDCWD = -100;
const EOPNOTSUPP = 95;

const { functions: libc } = dlopen(null, {
  mount: { arguments: ['string', 'string', 'string', 'u64', 'string'], return: 'i32' },
  umount2: { arguments: ['string', 'i32'], return: 'i32' },
  name_to_handle_at: { arguments: ['i32', 'string', 'pointer', 'pointer', 'i32'], return: 'i32' },
  __errno_location: { arguments: [], return: 'pointer' },
});

/** The arguments of mount(2). */
export interface MountRequest {
  readonly source: string;
  readonly target: string;
  readonly type?: string;
  readonly flags?: number;
  readonly data?: string;
}

/**
 * Calls mount(2), in the calling thread's network namespace. Use it only for file systems that cannot hang: the call is
 * synchronous, so a network mount would block the whole agent.
 * @throws PlumpError PLUMP_SYSTEM
 */
export function mount({ source, target, type = 'none', flags = 0, data = '' }: MountRequest): void {
  if (libc.mount(source, target, type, BigInt(flags), data) !== 0) throw failure(`mount ${source} on ${target}`);
}

/**
 * Makes a non-recursive bind mount with the given flags. The mount is private, because under systemd anything mounted
 * below it would otherwise propagate to the source.
 */
export function bindMount(source: string, target: string, flags: number): void {
  mount({ source, target, flags: MOUNT.bind });
  mount({ source: 'none', target, flags: MOUNT.private });
  mount({ source: 'none', target, flags: MOUNT.bind | MOUNT.remount | flags });
}

/**
 * Detaches the mount at once; open files keep it alive. It is no error if nothing is mounted.
 * `force` also disconnects a FUSE file system from its process.
 */
export function unmount(target: string, { force = false } = {}): void {
  if (libc.umount2(target, MNT_DETACH | (force ? MNT_FORCE : 0)) === 0) return;
  const error = errno();
  if (error !== EINVAL && error !== ENOENT) throw failure(`unmount ${target}`, error);
}

/** Whether the file system supports persistent file handles (name_to_handle_at(2)), which NFS needs. */
export function hasFileHandles(path: string): boolean {
  // The buffer has no space for a handle, so the call fails with either EOVERFLOW or EOPNOTSUPP.
  const [handle, mountId] = [new Uint8Array(8), new Uint8Array(4)];
  return libc.name_to_handle_at(AT_FDCWD, path, handle, mountId, 0) === 0 || errno() !== EOPNOTSUPP;
}

function errno(): number {
  return getInt32(libc.__errno_location(), 0);
}

function failure(what: string, error = errno()): PlumpError {
  return new PlumpError('PLUMP_SYSTEM', `cannot ${what}: ${getSystemErrorMessage(-error)}`);
}
