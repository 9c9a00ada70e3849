// What a capture needs to know about the machine around a process tree, and the rule for the paths that it uses.
import { touchedMounts } from '../../../jobs/job/core/home-mounts.ts';
import type { UnfollowedMount } from '../../../common/model/job/guest-ops.ts';
import type { Mapping } from '../../../common/model/job/mapping.ts';
import { type CopiedFile, copyReason, keyOf } from './copied-files.ts';
import { DELETED, type Descriptor, type ProcessTree } from './process.ts';

export interface Surroundings {
  /** The file systems that jobs do not see. */
  readonly unexported: readonly UnfollowedMount[];
  /** The paths that the user could not open again with the access that the tree has. */
  readonly denied: ReadonlySet<string>;
  /**
   * For a description, the name of a pipe or socket, or a mapped or copied file: the most independent process outside the
   * tree that uses it too. It is undefined until the other processes have been read.
   */
  readonly outsiders: ReadonlyMap<number | string, Outsider> | undefined;
  readonly files: readonly CopiedFile[];
  /** The tree's own directories in /dev/shm. */
  readonly directories: readonly string[];
  /** The other end of each Unix socket that still has one, once they have been read. */
  readonly peers: ReadonlyMap<string, string> | undefined;
  /** The functions that the tree's programs and libraries import. They are read only if it has a Unix socket. */
  readonly calls: ReadonlySet<string>;
}

/** `waiting` is an ancestor that does nothing until the tree has exited. Any other process may act at any time. */
export const RELATIONS = ['waiting', 'ancestor', 'other'] as const;

export interface Outsider {
  readonly pid: number;
  readonly relation: (typeof RELATIONS)[number];
}

/** The devices that every job has. */
export const JOB_DEVICES = /^\/dev\/(null|zero|full|random|urandom)$/;

export function copiedFileOf(use: Descriptor | Mapping, { files }: Surroundings): CopiedFile | undefined {
  return files.find(({ descriptors, mappings }) => ('fd' in use ? descriptors.includes(use) : mappings.includes(use)));
}

/** Returns the reason why a job cannot get a copy of this file, or undefined if it can. */
export function fileReason(file: CopiedFile, { outsiders }: Surroundings): string | undefined {
  return copyReason(file, outsiders?.get(keyOf(file))?.pid);
}

/** Returns the reason why a job could not use this path, or undefined if it could. */
export function pathReason(path: string, tree: ProcessTree, { unexported, denied }: Surroundings): string | undefined {
  const [mount] = touchedMounts(unexported, [path]);
  const other = /^\/proc\/(\d+)(\/|$)/.exec(path)?.[1];
  if (/^\/(dev\/shm\/|dev\/zero |SYSV|memfd:)/.test(path)) return `shared memory (${path.replace(DELETED, '')})`;
  if (path.startsWith('/dev/')) return `device ${path}`;
  if (mount !== undefined) return `it uses ${mount.path}: ${mount.reason}`;
  if (path.endsWith(DELETED)) return `${path.slice(0, -DELETED.length)} was deleted or replaced`;
  // The copy opens all files before it has any descendants.
  if (other !== undefined && Number(other) !== tree[0].pid) return `${path} belongs to another process`;
  return denied.has(path) ? `${path} could not be opened again by its user` : undefined;
}
