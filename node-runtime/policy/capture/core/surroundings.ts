// What a capture needs to know about the machine around a process tree, and the rule for the paths that it uses.
import { touchedMounts } from '../../../jobs/job/core/home-mounts.ts';
import type { UnfollowedMount } from '../../../common/model/job/guest-ops.ts';
import type { Mapping } from '../../../common/model/job/mapping.ts';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { type CopiedFile, copyObstacle, keyOf } from './copied-files.ts';
import { DELETED, type Descriptor, type ProcessTree } from './process.ts';
import { usesObstacle } from '../../../jobs/home/core/start/placement.ts';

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
export function fileObstacle(file: CopiedFile, { outsiders }: Surroundings): Obstacle | undefined {
  return copyObstacle(file, outsiders?.get(keyOf(file))?.pid);
}

/** Returns the reason why a job could not use this path, or undefined if it could. */
export function pathObstacle(
  path: string,
  tree: ProcessTree,
  { unexported, denied }: Surroundings,
): Obstacle | undefined {
  const [mount] = touchedMounts(unexported, [path]);
  const other = /^\/proc\/(\d+)(\/|$)/.exec(path)?.[1];
  if (/^\/(dev\/shm\/|dev\/zero |SYSV|memfd:)/.test(path))
    return obstacle('shared-memory', { name: path.replace(DELETED, '') });
  if (path.startsWith('/dev/')) return deviceObstacle(path);
  if (mount !== undefined) return mountObstacle(mount);
  if (path.endsWith(DELETED)) return obstacle('deleted-name', { path: path.slice(0, -DELETED.length) });
  // The copy opens all files before it has any descendants.
  if (other !== undefined && Number(other) !== tree[0].pid) return obstacle('other-process', { path });
  return denied.has(path) ? obstacle('denied-file', { path }) : undefined;
}

/** A job has terminals of its own, which migrate with it. */
export function deviceObstacle(path: string): Obstacle {
  return obstacle(/^\/dev\/(ptmx|pts\/)/.test(path) ? 'other-terminal' : 'device', { path });
}

/** A capture examines open files as root, which a FUSE or network mount may deny or block forever. */
export function mountObstacle(mount: UnfollowedMount): Obstacle {
  return mount.isOptional ? obstacle('optional-mount', { path: mount.path }) : usesObstacle(mount);
}
