// What /proc shows about an ordinary process. Paths and arguments are byte strings (latin1).
import type { ProcessStat } from '../../../common/base/process-stat.ts';
import type { JobSpec, JobUser } from '../../../common/model/job/job-spec.ts';
import type { Mapping } from '../../../common/model/job/mapping.ts';
import type { Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { fieldOf } from './confinement.ts';

/** One process of this boot. A pid alone may be reused. */
export interface ProcessId {
  readonly pid: number;
  /** The start time from /proc/PID/stat. */
  readonly start: string;
}

/** `unexported` is anything on a file system that jobs do not see. It is not examined, because that could hang. */
type DescriptorKind =
  'file' | 'directory' | 'pipe' | 'fifo' | 'socket' | 'terminal' | 'device' | 'unexported' | 'other';

/** A connection has `addresses`, as in a job's specification. An `unused` socket is neither bound nor connected. */
export type SocketFacts =
  | { readonly obstacle: Obstacle }
  | { readonly addresses: string; readonly isNamed: boolean }
  | { readonly unused: readonly [domain: number, type: number] };

/** One entry of /proc/PID/timers. */
export interface PosixTimer {
  readonly id: number;
  readonly clock: number;
  /** The fields of its struct sigevent. */
  readonly notify: number;
  readonly signal: number;
  readonly tid: number;
  readonly value: bigint;
}

export interface Descriptor {
  readonly pid: number;
  readonly fd: number;
  readonly kind: DescriptorKind;
  /** A path, `pipe:[12]`, `anon_inode:[eventfd]` … */
  readonly target: string;
  /** The flags of open(2), with O_CLOEXEC. */
  readonly flags: number;
  readonly offset: bigint;
  /** The size of a regular file, and 0 for anything else. */
  readonly size: bigint;
  /** The number of names that a regular file has, and its owner. */
  readonly links: number;
  readonly uid: number;
  readonly socket?: SocketFacts;
  /** Set if only this mapping has the open file. The copy has the descriptor until it has taken the locks. */
  readonly mapping?: Mapping;
  /** Descriptors that share an open file description have the same number here, in all processes of a tree. */
  readonly description: number;
  /** The text of /proc/PID/fdinfo/FD. */
  readonly info: string;
}

/** Everything that decides whether a process can be captured, and from which its copy is planned. */
export interface ProcessFacts extends ProcessStat {
  readonly user: JobUser;
  readonly argv: readonly string[];
  readonly executable: string;
  readonly cwd: string;
  readonly umask: number;
  readonly limits: JobSpec['rlimits'];
  /** Bit n - 1 is set if signal n is caught or ignored. */
  readonly handledSignals: bigint;
  readonly timers: readonly PosixTimer[];
  readonly oomScoreAdj: number;
  readonly mappings: readonly Mapping[];
  readonly descriptors: readonly Descriptor[];
}

/** A process, followed by its descendants with parents before their children. */
export type ProcessTree = readonly [ProcessFacts, ...ProcessFacts[]];

/** The flags of open(2) on x86. */
export const OPEN = {
  read: 0,
  write: 1,
  readWrite: 2,
  accessMode: 3,
  create: 0o100,
  exclusive: 0o200,
  append: 0o2000,
  nonBlocking: 0o4000,
  async: 0o20000,
  direct: 0o40000,
  noFollow: 0o400000,
  closeOnExec: 0o2000000,
  path: 0o10000000,
  temporary: 0o20200000,
} as const;

export function accessMode({ flags }: Descriptor): number {
  return flags & OPEN.accessMode;
}

/** Tells apart the pipes and files that have the same name, as deleted ones can. */
export function objectOf({ target, info }: Descriptor): string {
  return `${fieldOf(info, 'ino')} ${target}`;
}

export function descriptorsOf(tree: ProcessTree): Descriptor[] {
  return tree.flatMap(({ descriptors }) => descriptors);
}

/** The names of the files that exist only in memory. */
export const MEMORY_FILE = /^\/(dev\/shm\/|dev\/zero |memfd:)|^\[anon_shmem:/;

/** The kernel appends this to the path of a file that has been deleted. */
export const DELETED = ' (deleted)';

/** Whether the process can change the file through this mapping. */
export function writesThrough({ flags }: Mapping): boolean {
  return flags.includes('sh');
}

/** The memory that a copy of these processes needs. */
export function privateBytesOf(tree: readonly ProcessFacts[]): number {
  return tree.flatMap(({ mappings }) => mappings).reduce((sum, { privateBytes }) => sum + privateBytes, 0);
}

/** The limits with which the job must start, because a copy can only lower them. */
export function highestLimits(tree: ProcessTree): ProcessFacts['limits'] {
  const byResource = Map.groupBy(
    tree.flatMap(({ limits }) => limits),
    ({ resource }) => resource,
  );
  return [...byResource.values()].map((all) => {
    const { resource, hard } = all.reduce((a, b) => (BigInt(b.hard) > BigInt(a.hard) ? b : a));
    return { resource, soft: hard, hard };
  });
}
