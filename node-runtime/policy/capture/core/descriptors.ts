// Decides what each descriptor of a captured process becomes in the job.
import { walkObstacle } from '../../../jobs/job/core/directory-walk.ts';
import { MAX_EXTRAS } from '../../../common/model/job/job-spec.ts';
import { obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { directoryOf } from './copied-files.ts';
import { type PlacedFile, placeFiles } from './file-steps.ts';
import { kernelObjectObstacle } from './kernel-objects.ts';
import { isLease, type Lock, locksOf } from './locks.ts';
import { accessMode, type Descriptor, descriptorsOf, objectOf, OPEN, type ProcessTree } from './process.ts';
import { addressesOf, peerOf, socketFate } from './sockets.ts';
import {
  copiedFileOf,
  deviceObstacle,
  fileObstacle,
  JOB_DEVICES,
  type Outsider,
  pathObstacle,
  type Surroundings,
} from './surroundings.ts';

/** A descriptor of the first process that stays with the deputy. The job's own of that number leads to it. */
export interface Forwarded {
  readonly descriptor: Descriptor;
  /** As in a deputy's request. A `file` is reopened by the shim, and `same` is a duplicate of stdout. */
  readonly as: 'pipe' | 'tty' | 'file' | 'same' | 'connection';
}

/** How a descriptor is made in the copy: from the job's descriptor of that number, or anew. */
export type Origin = { readonly forwarded: number } | 'path' | 'copy' | 'pipe' | 'pair' | 'kernel';

export interface DescriptorPlan {
  readonly forwarded: readonly Forwarded[];
  readonly origins: ReadonlyMap<Descriptor, Origin>;
  /** The descriptors that cannot be made, each with the reason. */
  readonly refused: ReadonlyMap<Descriptor, Obstacle>;
  readonly files: readonly PlacedFile[];
  readonly directories: Surroundings['directories'];
  /** The other end of each socket of a pair, unless that is closed. */
  readonly peers: ReadonlyMap<Descriptor, Descriptor | undefined>;
  /** The locks that the copies take over. */
  readonly locks: readonly Lock[];
}

const STDERR = 2;

export function planDescriptors(tree: ProcessTree, around: Surroundings): DescriptorPlan {
  const forwarded: Forwarded[] = [];
  for (const descriptor of tree[0].descriptors) {
    const asExtra = () =>
      forwarded.length < MAX_EXTRAS ? extraForwarding(descriptor, forwarded, tree, around) : undefined;
    const as = descriptor.fd <= STDERR ? stdioForwarding(descriptor, tree, around) : asExtra();
    if (as !== undefined) forwarded.push({ descriptor, as });
  }
  const origins = new Map<Descriptor, Origin>();
  const refused = new Map<Descriptor, Obstacle>();
  const locks: Lock[] = [];
  for (const descriptor of descriptorsOf(tree)) {
    const through = forwardedTwin(descriptor, forwarded);
    const reason =
      lockObstacle(descriptor, through, tree, around) ??
      (through === undefined ? reasonOf(descriptor, tree, around) : undefined);
    if (reason !== undefined) refused.set(descriptor, reason);
    else
      origins.set(
        descriptor,
        through === undefined ? originOf(descriptor, around) : { forwarded: through.descriptor.fd },
      );
    if (through === undefined) locks.push(...locksOf(descriptor));
  }
  const pairs = [...origins].flatMap(([descriptor, origin]) => (origin === 'pair' ? descriptor : []));
  const peers = new Map(pairs.map((descriptor) => [descriptor, peerOf(descriptor, tree, around)]));
  return {
    forwarded,
    origins,
    refused,
    files: placeFiles(tree, around),
    directories: around.directories,
    peers,
    locks,
  };
}

function isCopied(descriptor: Descriptor, around: Surroundings): boolean {
  const file = copiedFileOf(descriptor, around);
  return file !== undefined && fileObstacle(file, around) === undefined;
}

/** Returns undefined if the copy makes its own descriptor, or if that is refused. */
function stdioForwarding(descriptor: Descriptor, tree: ProcessTree, around: Surroundings): Forwarded['as'] | undefined {
  const { fd, kind, target, flags } = descriptor;
  const stdout = tree[0].descriptors.find((other) => other.fd === 1);
  if (kind === 'terminal') return 'tty';
  if (accessMode(descriptor) === (fd === 0 ? OPEN.write : OPEN.read)) return undefined;
  if (!['file', 'pipe', 'fifo', 'socket', 'unexported'].includes(kind)) return undefined;
  if (hasBothEnds(descriptor, tree) || peerOf(descriptor, tree, around) || isCopied(descriptor, around))
    return undefined;
  const isFile = (kind === 'file' || kind === 'unexported') && !/^\/(proc|sys)\//.test(target);
  const isStream = fd > 0 && ((flags & OPEN.append) !== 0 || isInUseOutside(descriptor, around) !== false);
  // A program that has found a regular file may seek in it, so it gets a pipe only if others write to the file too.
  const as = !isFile || isStream ? 'pipe' : canReopen(descriptor, tree, around) ? 'file' : undefined;
  return as && fd === STDERR && stdout !== undefined && isInterchangeable(descriptor, stdout) ? 'same' : as;
}

/** A descriptor above stderr is forwarded if it leads to processes outside, as after `3>log` or `<(command)`. */
function extraForwarding(
  descriptor: Descriptor,
  earlier: readonly Forwarded[],
  tree: ProcessTree,
  around: Surroundings,
): Forwarded['as'] | undefined {
  const { kind, target, flags } = descriptor;
  const mode = accessMode(descriptor);
  if ((flags & OPEN.path) !== 0 || forwardedTwin(descriptor, earlier) !== undefined) return undefined;
  if (kind === 'socket') return socketFate(descriptor, tree, around) === 'connection' ? 'connection' : undefined;
  if (kind === 'file' && outsiderOf(descriptor, around) !== undefined && !isCopied(descriptor, around)) {
    const isStream = (flags & OPEN.append) !== 0 || isInUseOutside(descriptor, around) === true;
    if (isStream) return mode === OPEN.write ? 'pipe' : undefined;
    return canReopen(descriptor, tree, around) ? 'file' : undefined;
  }
  const isShared = kind === 'pipe' && around.outsiders?.has(target) === true && !hasBothEnds(descriptor, tree);
  return mode !== OPEN.readWrite && (isShared || kind === 'fifo') ? 'pipe' : undefined;
}

/** The process outside the tree that has the same pipe or open file description, if there is one. */
export function outsiderOf({ kind, target, description }: Descriptor, around: Surroundings): Outsider | undefined {
  return around.outsiders?.get(kind === 'pipe' ? target : description);
}

/** Whether another process may move the descriptor's offset while the tree runs. Undefined if that is not known yet. */
function isInUseOutside(descriptor: Descriptor, around: Surroundings): boolean | undefined {
  return around.outsiders && (outsiderOf(descriptor, around)?.relation ?? 'waiting') !== 'waiting';
}

/** An input that has been read to its end can be opened twice, because nobody gets a byte twice. */
function isUsedUp(descriptor: Descriptor): boolean {
  return accessMode(descriptor) === OPEN.read && descriptor.offset >= descriptor.size;
}

function canReopen(descriptor: Descriptor, tree: ProcessTree, around: Surroundings): boolean {
  const isFree = isInUseOutside(descriptor, around) !== true || isUsedUp(descriptor);
  return descriptor.kind === 'file' && isFree && pathObstacle(descriptor.target, tree, around) === undefined;
}

/** Whether the tree both reads and writes this unnamed pipe. */
export function hasBothEnds(descriptor: Descriptor, tree: ProcessTree): boolean {
  const isOtherEnd = (other: Descriptor) =>
    other.target === descriptor.target &&
    objectOf(other) === objectOf(descriptor) &&
    (accessMode(other) !== accessMode(descriptor) || accessMode(other) === OPEN.readWrite);
  return descriptor.kind === 'pipe' && tree.some(({ descriptors }) => descriptors.some(isOtherEnd));
}

function isInterchangeable(a: Descriptor, b: Descriptor): boolean {
  if (a.kind === 'terminal') return b.kind === 'terminal';
  if (a.kind === 'pipe' || a.kind === 'fifo') return objectOf(a) === objectOf(b) && accessMode(a) === accessMode(b);
  return a.description === b.description;
}

/**
 * Finds the job's descriptor that stands for this one. A two-way file or socket that becomes a pipe has no stand-in
 * above stderr, because the program probably reads back what it has written, as pytest does.
 */
function forwardedTwin(descriptor: Descriptor, forwarded: readonly Forwarded[]): Forwarded | undefined {
  const twins = forwarded.filter((other) => isInterchangeable(descriptor, other.descriptor));
  const twin = twins.find((other) => other.descriptor.fd === descriptor.fd) ?? twins.at(-1);
  const isPipe = twins.some(({ as }) => as === 'pipe');
  const isReadBack =
    descriptor.fd > STDERR && descriptor.kind !== 'socket' && accessMode(descriptor) === OPEN.readWrite;
  return isPipe && isReadBack ? undefined : twin;
}

/**
 * A lock on a description that the caller has passed on stays with the deputy, as under `plumpos run`. The copies take over
 * all others.
 */
function lockObstacle(
  descriptor: Descriptor,
  through: Forwarded | undefined,
  tree: ProcessTree,
  around: Surroundings,
): Obstacle | undefined {
  const { kind, target } = descriptor;
  const locks = locksOf(descriptor);
  if (locks.length === 0) return undefined;
  if (locks.some(isLease)) return obstacle('lease', { path: target });
  const file = copiedFileOf(descriptor, around);
  if (kind !== 'file' || (file !== undefined && directoryOf(file) === undefined))
    return obstacle('local-lock', { path: target });
  if (around.outsiders === undefined) return undefined;
  const isShared = outsiderOf(descriptor, around) !== undefined;
  const staysWithDeputy = isShared && through !== undefined && locks.every((lock) => lock.kind !== 'POSIX');
  const isOwn = !isShared && through === undefined;
  // Passing on an exclusive lock holds up everybody who opens the file, and a user must not do that to the system's files.
  const isForeign = descriptor.uid !== tree[0].user.uid && accessMode(descriptor) === OPEN.read;
  if (isOwn && isForeign && locks.some(({ isWrite }) => isWrite)) return obstacle('foreign-lock', { path: target });
  return staysWithDeputy || isOwn ? undefined : obstacle('inherited-lock', { path: target });
}

function originOf(descriptor: Descriptor, around: Surroundings): Origin {
  const { kind } = descriptor;
  if (kind === 'pipe') return 'pipe';
  if (kind === 'socket') return addressesOf(descriptor) === undefined ? 'kernel' : 'pair';
  if (kind === 'other') return 'kernel';
  return isCopied(descriptor, around) ? 'copy' : 'path';
}

function reasonOf(descriptor: Descriptor, tree: ProcessTree, around: Surroundings): Obstacle | undefined {
  const { fd, kind, target, flags, offset } = descriptor;
  const outsider = outsiderOf(descriptor, around)?.pid;
  const shared =
    outsider === undefined ? undefined : obstacle('shared-descriptor', { fd, name: target, pid: outsider });
  if ((flags & OPEN.async) !== 0) return obstacle('signal-driven', { fd });
  switch (kind) {
    case 'socket':
      return socketObstacle(descriptor, tree, around);
    case 'fifo':
      return obstacle('fifo', { fd, path: target });
    case 'terminal':
    case 'device':
      return JOB_DEVICES.test(target) ? undefined : deviceObstacle(target);
    case 'pipe':
      return shared;
    case 'other':
      return shared ?? kernelObjectObstacle(descriptor, tree);
    case 'directory':
      return pathObstacle(target, tree, around) ?? walkObstacle(target, offset);
    default: {
      const file = copiedFileOf(descriptor, around);
      const reason = file === undefined ? pathObstacle(target, tree, around) : fileObstacle(file, around);
      return reason ?? (isUsedUp(descriptor) ? undefined : shared);
    }
  }
}

/** The deputy can forward only the connections of the first process, and only as many as a job has descriptors. */
function socketObstacle(descriptor: Descriptor, tree: ProcessTree, around: Surroundings): Obstacle | undefined {
  const fate = socketFate(descriptor, tree, around);
  if (fate !== 'connection') return typeof fate === 'string' ? undefined : fate;
  return descriptor.pid === tree[0].pid
    ? obstacle('many-descriptors', { number: MAX_EXTRAS })
    : obstacle('socket-of-child', { fd: descriptor.fd });
}
