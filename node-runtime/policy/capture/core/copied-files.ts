// The files that a job cannot open by their names, and of which it therefore gets copies: deleted files and shared memory.
import path from 'node:path';
import type { Mapping } from '../../../common/model/job/mapping.ts';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { mayLookForHoles } from '../../../common/guesses/file-names.ts';
import { GHOST_LIMIT_MB } from '../../../common/model/job/ghost-limit.ts';
import { accessMode, DELETED, type Descriptor, MEMORY_FILE, OPEN, writesThrough } from './process.ts';

export interface CopiedFile {
  /** The name that /proc shows for its first use. */
  readonly name: string;
  /** Its present path in /dev/shm, if it has one. The name moves to the job. */
  readonly path: string | undefined;
  /** A path through which root reaches it. */
  readonly source: string;
  readonly device: bigint;
  readonly inode: bigint;
  readonly mode: number;
  readonly isOwn: boolean;
  readonly links: number;
  readonly size: number;
  /** The size without the holes. */
  readonly bytes: number;
  readonly modifiedNs: bigint;
  /** The seals of a memfd. */
  readonly seals: number;
  readonly descriptors: readonly Descriptor[];
  readonly mappings: readonly Mapping[];
}

export const SHARED_MEMORY = '/dev/shm';
const OWNER_ACCESS = 0o600;
/** A file system may keep this much of a file outside its blocks. A hole is larger. */
const INLINE_BYTES = 2048;

/** The kernel's own objects, such as message queues, appear directly below the root. */
export function needsCopy(name: string): boolean {
  return MEMORY_FILE.test(name) || (name.endsWith(DELETED) && /^\/(?!proc\/|sys\/|dev\/)[^/]+\//.test(name));
}

export function isWritten({ descriptors, mappings }: CopiedFile): boolean {
  return descriptors.some((descriptor) => accessMode(descriptor) !== OPEN.read) || mappings.some(writesThrough);
}

/** Root reads the file for the copy, which then belongs to the user. */
function isReadable({ isOwn, descriptors, mappings }: CopiedFile): boolean {
  const reads = (descriptor: Descriptor) =>
    (descriptor.flags & OPEN.path) === 0 && [OPEN.read, OPEN.readWrite].some((mode) => mode === accessMode(descriptor));
  return isOwn || mappings.length > 0 || descriptors.some(reads);
}

/** A copy cannot be linked, and linking is the only use of a temporary file that cannot be read back. */
function awaitsName(descriptor: Descriptor): boolean {
  return (descriptor.flags & OPEN.temporary) === OPEN.temporary && accessMode(descriptor) === OPEN.write;
}

/** A mapping fills holes at times that its program cannot know, so the holes of a mapped file mean nothing to it. */
function losesHoles({ name, bytes, size, descriptors, mappings }: CopiedFile): boolean {
  const isOpenBothWays = descriptors.some((descriptor) => accessMode(descriptor) === OPEN.readWrite);
  return isOpenBothWays && mappings.length === 0 && bytes < size - INLINE_BYTES && mayLookForHoles(name);
}

/** A file on a disk that may grow stays on a disk. Returns its directory, or undefined if its copy is in memory. */
export function directoryOf(file: CopiedFile): string | undefined {
  return !MEMORY_FILE.test(file.name) && isWritten(file) ? `${path.dirname(file.name)}/` : undefined;
}

/** The file's key in the map of outsiders. */
export function keyOf({ device, inode }: CopiedFile): string {
  return `file ${device} ${inode}`;
}

/** @param outsider a process outside the tree that would notice the copy */
export function copyObstacle(file: CopiedFile, outsider: number | undefined): Obstacle | undefined {
  const name = file.name.replace(DELETED, '');
  const hasOtherName = file.links > Number(file.path !== undefined);
  if (!isReadable(file)) return obstacle('deleted-unreadable', { path: name });
  if (MEMORY_FILE.test(file.name)) {
    if (outsider !== undefined) return obstacle('outside-memory', { name, pid: outsider });
    return hasOtherName ? obstacle('named-memory', { name }) : undefined;
  }
  if (outsider !== undefined) return obstacle('deleted-shared', { path: name, pid: outsider });
  if (hasOtherName) return obstacle('deleted-link', { path: name });
  if (file.descriptors.some(awaitsName)) return obstacle('unnamed-file', { path: name });
  if (isWritten(file) && (file.mode & OWNER_ACCESS) !== OWNER_ACCESS) return obstacle('denied-file', { path: name });
  // homefs shows no holes in a file that can be written through a mapping, so a migration sends all of it.
  const isTooLarge = (isWritten(file) ? file.size : file.bytes) > GHOST_LIMIT_MB * 2 ** 20;
  if (isTooLarge) return obstacle('deleted-large', { path: name });
  return losesHoles(file) ? obstacle('deleted-sparse', { path: name }) : undefined;
}
