// Decides what each descriptor of a captured process becomes in the job.
import { walkReason } from '../../job/core/directory-walk.ts';
import { MAX_EXTRAS } from '../../model/job-spec.ts';
import { fieldOf } from './confinement.ts';
import { accessMode, type Descriptor, OPEN, type ProcessTree } from './process.ts';
import { JOB_DEVICES, type Outsider, pathReason, type Surroundings } from './surroundings.ts';

/** A descriptor of the first process that stays with the deputy. The job's own of that number leads to it. */
export interface Forwarded {
  readonly descriptor: Descriptor;
  /** As in a deputy's request. A `file` is reopened by the shim, and `same` is a duplicate of stdout. */
  readonly as: 'pipe' | 'tty' | 'file' | 'same';
}

/** How a descriptor is made in the copy: from the job's descriptor of that number, or anew. */
export type Origin = { readonly forwarded: number } | 'path' | 'pipe' | 'eventfd' | 'epoll';

export interface DescriptorPlan {
  readonly forwarded: readonly Forwarded[];
  readonly origins: ReadonlyMap<Descriptor, Origin>;
  /** The descriptors that cannot be made, each with the reason. */
  readonly refused: ReadonlyMap<Descriptor, string>;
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
  const refused = new Map<Descriptor, string>();
  for (const descriptor of tree.flatMap(({ descriptors }) => descriptors)) {
    const through = forwardedTwin(descriptor, forwarded);
    const reason = lockReason(descriptor) ?? (through === undefined ? reasonOf(descriptor, tree, around) : undefined);
    if (reason !== undefined) refused.set(descriptor, reason);
    else origins.set(descriptor, through === undefined ? originOf(descriptor) : { forwarded: through });
  }
  return { forwarded, origins, refused };
}

/** Returns undefined if the copy makes its own descriptor, or if that is refused. */
function stdioForwarding(descriptor: Descriptor, tree: ProcessTree, around: Surroundings): Forwarded['as'] | undefined {
  const { fd, kind, target, flags } = descriptor;
  const stdout = tree[0].descriptors.find((other) => other.fd === 1);
  if (kind === 'terminal') return 'tty';
  if (accessMode(descriptor) === (fd === 0 ? OPEN.write : OPEN.read)) return undefined;
  if (!['file', 'pipe', 'fifo', 'socket', 'unexported'].includes(kind)) return undefined;
  if (hasBothEnds(descriptor, tree)) return undefined;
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
  if (kind === 'file' && outsiderOf(descriptor, around) !== undefined) {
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
  return descriptor.kind === 'file' && isFree && pathReason(descriptor.target, tree, around) === undefined;
}

/** Whether the tree both reads and writes this unnamed pipe. */
export function hasBothEnds(descriptor: Descriptor, tree: ProcessTree): boolean {
  const isOtherEnd = (other: Descriptor) =>
    other.target === descriptor.target && accessMode(other) !== accessMode(descriptor);
  return descriptor.kind === 'pipe' && tree.some(({ descriptors }) => descriptors.some(isOtherEnd));
}

function isInterchangeable(a: Descriptor, b: Descriptor): boolean {
  if (a.kind === 'terminal') return b.kind === 'terminal';
  if (a.kind === 'pipe' || a.kind === 'fifo') return a.target === b.target && accessMode(a) === accessMode(b);
  return a.description === b.description;
}

/**
 * Finds the job's descriptor that stands for this one. A two-way file or socket that becomes a pipe has no stand-in
 * above stderr, because the program probably reads back what it has written, as pytest does.
 */
function forwardedTwin(descriptor: Descriptor, forwarded: readonly Forwarded[]): number | undefined {
  const twins = forwarded.filter((other) => isInterchangeable(descriptor, other.descriptor));
  const twin = twins.find((other) => other.descriptor.fd === descriptor.fd) ?? twins.at(-1);
  const isPipe = twins.some(({ as }) => as === 'pipe');
  const isReadBack =
    descriptor.fd > STDERR && descriptor.kind !== 'socket' && accessMode(descriptor) === OPEN.readWrite;
  return isPipe && isReadBack ? undefined : twin?.descriptor.fd;
}

function lockReason({ info, target }: Descriptor): string | undefined {
  return fieldOf(info, 'lock') === '' ? undefined : `it holds a lock on ${target}`;
}

function originOf({ kind, target }: Descriptor): Origin {
  if (kind === 'pipe') return 'pipe';
  if (kind !== 'other') return 'path';
  return target === 'anon_inode:[eventfd]' ? 'eventfd' : 'epoll';
}

function reasonOf(descriptor: Descriptor, tree: ProcessTree, around: Surroundings): string | undefined {
  const { fd, kind, target, flags, offset } = descriptor;
  const outsider = outsiderOf(descriptor, around)?.pid;
  const shared = outsider === undefined ? undefined : `descriptor ${fd} (${target}) is shared with process ${outsider}`;
  if ((flags & OPEN.async) !== 0) return `descriptor ${fd} uses signal-driven I/O`;
  switch (kind) {
    case 'socket':
      return `descriptor ${fd} is a socket`;
    case 'fifo':
      return `descriptor ${fd} is the FIFO ${target}`;
    case 'terminal':
    case 'device':
      return JOB_DEVICES.test(target) ? undefined : `device ${target}`;
    case 'pipe':
      return shared ?? (accessMode(descriptor) === OPEN.readWrite ? `descriptor ${fd} is a two-way pipe` : undefined);
    case 'other':
      return shared ?? kernelObjectReason(descriptor, tree);
    case 'directory':
      return pathReason(target, tree, around) ?? walkReason(target, offset);
    default:
      return pathReason(target, tree, around) ?? (isUsedUp(descriptor) ? undefined : shared);
  }
}

function kernelObjectReason(descriptor: Descriptor, tree: ProcessTree): string | undefined {
  const { fd, target, info, pid } = descriptor;
  if (target === 'anon_inode:[eventfd]')
    return fieldOf(info, 'eventfd-semaphore') === '' ? 'eventfd, whose mode Linux shows only from 6.5 on' : undefined;
  if (target !== 'anon_inode:[eventpoll]')
    return `descriptor ${fd} (${target.replace(/^anon_inode:\[?(.*?)\]?$/, '$1')})`;
  const own = tree.find((process) => process.pid === pid)?.descriptors ?? [];
  const isOpen = ({ watched, inode }: EpollEntry) =>
    own.some((other) => other.fd === watched && BigInt(fieldOf(other.info, 'ino')) === inode);
  return epollEntries(descriptor).every(isOpen) ? undefined : `descriptor ${fd} (epoll) watches a closed descriptor`;
}

/** A descriptor that an epoll instance watches. */
export interface EpollEntry {
  readonly watched: number;
  readonly events: number;
  readonly data: bigint;
  readonly inode: bigint;
}

export function epollEntries({ info }: Descriptor): EpollEntry[] {
  return [...info.matchAll(/^tfd:\s*(\d+) events:\s*(\w+) data:\s*(\w+).* ino:(\w+)/gm)].map((match) => ({
    watched: Number(match[1]),
    events: Number(`0x${match[2]}`),
    data: BigInt(`0x${match[3]}`),
    inode: BigInt(`0x${match[4]}`),
  }));
}
