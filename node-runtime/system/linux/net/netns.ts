// Creates, enters and removes named network namespaces.
import { closeSync, mkdirSync, openSync, rmdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { dlopen } from 'node:ffi';
import path from 'node:path';
import { PlumpError } from '../../../common/base/errors.ts';

const CLONE_NEWNET = 0x4000_0000;
const MS_BIND = 4096n;
const MNT_DETACH = 2;
const NSFS_MAGIC = 0x6e73_6673;
/** The network namespace of the calling thread, which is always the main thread. */
const CURRENT_NAMESPACE = '/proc/thread-self/ns/net';

const { functions: libc } = dlopen(null, {
  setns: { arguments: ['i32', 'i32'], return: 'i32' },
  unshare: { arguments: ['i32'], return: 'i32' },
  mount: { arguments: ['string', 'string', 'string', 'u64', 'pointer'], return: 'i32' },
  umount2: { arguments: ['string', 'i32'], return: 'i32' },
});

/** An open network namespace. */
export interface NetworkNamespace {
  /** True if the namespace was just created and is therefore empty. */
  readonly fresh: boolean;
  /** The absolute path of the namespace file, as `ip`, `nsenter` and mounts take it. */
  readonly path: string;
  /**
   * Runs `action` synchronously inside the namespace. Sockets and child processes that it creates belong to the
   * namespace. Code after an `await` runs outside.
   */
  run<T>(action: () => T): T;
}

/**
 * Opens a named network namespace, and creates it if necessary. It outlives the agent, until {@link removeNamespace}.
 * @param file the file to mount the namespace on. Unlike `ip netns`, this does not turn the directory into a mount point,
 * which would be left behind.
 */
export function openNamespace(file: string): NetworkNamespace & Disposable {
  const fresh = !isNamespace(file);
  if (fresh) create(file);
  const original = openSync(CURRENT_NAMESPACE, 'r');
  const inside = openSync(file, 'r');
  return {
    fresh,
    path: file,
    run: (action) => enter(inside, original, action),
    [Symbol.dispose]() {
      closeSync(inside);
      closeSync(original);
    },
  };
}

/** Removes the name. The namespace ends when its last process, socket or descriptor is gone. */
export function removeNamespace(file: string): void {
  // After a crash the file may carry more than one mount.
  while (isNamespace(file)) if (libc.umount2(file, MNT_DETACH) !== 0) throw failure('unmount', file);
  rmSync(file, { force: true });
  try {
    rmdirSync(path.dirname(file));
  } catch {
    // Other programs have namespaces in the directory, or have made it a mount point.
  }
}

function create(file: string): void {
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, '');
  const original = openSync(CURRENT_NAMESPACE, 'r');
  try {
    if (libc.unshare(CLONE_NEWNET) !== 0) throw failure('make', file);
    const mounted = libc.mount(CURRENT_NAMESPACE, file, 'none', MS_BIND, null) === 0;
    returnTo(original);
    if (!mounted) throw failure('name', file);
  } finally {
    closeSync(original);
  }
}

function enter<T>(inside: number, original: number, action: () => T): T {
  if (libc.setns(inside, CLONE_NEWNET) !== 0) throw failure('enter', 'plumpos');
  try {
    return action();
  } finally {
    returnTo(original);
  }
}

/** Aborts on failure, because the agent would otherwise serve its API and request leases in the wrong namespace. */
function returnTo(original: number): void {
  if (libc.setns(original, CLONE_NEWNET) !== 0) process.abort();
}

function isNamespace(file: string): boolean {
  try {
    return statfsSync(file).type === NSFS_MAGIC;
  } catch {
    return false;
  }
}

function failure(what: string, file: string): PlumpError {
  return new PlumpError('PLUMP_SYSTEM', `cannot ${what} the network namespace ${file}`, {
    hint: 'the agent must run as root (CAP_SYS_ADMIN)',
  });
}
