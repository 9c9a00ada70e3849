// Wraps mount(2) and related system calls.
import { dlopen, getInt32 } from 'node:ffi';
import { getSystemErrorMessage } from 'node:util';
import { PlumpError } from '../../../common/base/errors.ts';

/** Flags of mount(2). */
export const MOUNT = {
  noSuid: 2,
  noDevices: 4,
  noExec: 8,
  remount: 32,
  bind: 4096,
  unbindable: 1 << 17,
} as const;

const MNT_FORCE = 1;
const MNT_DETACH = 2;
const EINVAL = 22;
const ENOENT = 2;

const { functions: libc } = dlopen(null, {
  mount: { arguments: ['string', 'string', 'string', 'u64', 'string'], return: 'i32' },
  umount2: { arguments: ['string', 'i32'], return: 'i32' },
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
 * Detaches the mount at once; open files keep it alive. It is no error if nothing is mounted.
 * `force` also disconnects a FUSE file system from its process.
 */
export function unmount(target: string, { force = false } = {}): void {
  if (libc.umount2(target, MNT_DETACH | (force ? MNT_FORCE : 0)) === 0) return;
  const error = errno();
  if (error !== EINVAL && error !== ENOENT) throw failure(`unmount ${target}`, error);
}

function errno(): number {
  return getInt32(libc.__errno_location(), 0);
}

function failure(what: string, error = errno()): PlumpError {
  return new PlumpError('PLUMP_SYSTEM', `cannot ${what}: ${getSystemErrorMessage(-error)}`);
}
