// The files in /run/hpc/PID and /run/hpc/decay, which show and control the jobs and processes of this home.
import { PlumpError } from '../../../common/base/errors.ts';
import { findNode } from '../../../common/model/member/find-node.ts';
import type { JobHint } from '../../../common/model/job/job.ts';
import type { JobMask } from '../../../common/model/job/job-mask.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import type { JobPolicyChange } from '../../../jobs/home/core/job-policy.ts';
import { filesIn, type HpcFile, parseSwitch, parseWholeNumber } from './hpc-file.ts';

/** A job of this home, as its files show it. */
export interface HpcJob {
  readonly pid: number;
  readonly uid: number;
  /** The number of its host, or 0 for home. */
  readonly where: number;
  /** The number of the member that it is migrating to, 0 for home, or undefined if it is not migrating. */
  readonly goingTo: number | undefined;
  readonly moves: number;
  readonly locked: boolean;
  readonly mask: JobMask;
  readonly hints: readonly JobHint[];
  readonly cantmove: readonly string[];
}

/** An ordinary process, as its files show it. */
export type HpcProcess = Pick<HpcJob, 'pid' | 'uid' | 'locked' | 'cantmove'>;

/** The action that a write to a job's file requests. */
export type JobRequest = { readonly goto: string } | { readonly steer: JobPolicyChange };

/** The maximum number of members in a stored mask. */
const MAX_NODES = 4096;
const DECAYS: readonly JobHint[] = ['nodecay', 'slowdecay', 'fastdecay'];
const KINDS: readonly JobHint[] = ['cpujob', 'iojob'];
/** The files of decay/ and the hint that each sets. */
const DECAY_FILES: Readonly<Record<string, JobHint | undefined>> = {
  clear: undefined,
  cpujob: 'cpujob',
  iojob: 'iojob',
  slow: 'slowdecay',
  fast: 'fastdecay',
};

/** Returns the files of PID/, which openMosix had in /proc/PID. Only the job's user and root can write them. */
export function jobFiles(job: HpcJob): HpcFile[] {
  const { pid, uid, where, goingTo = '', moves, locked, mask, hints, cantmove } = job;
  const seen = { where, nmigs: moves, cantmove: cantmove.join('\n') };
  const masked = { migfilter: Number(mask.filter), migpolicy: Number(mask.allow), mignodes: bitsOf(mask.nodes) };
  const written = { lock: Number(locked), goto: goingTo, migrate: goingTo, decay: hints.join(' '), ...masked };
  return [...filesIn(`${pid}`, seen), ...filesIn(`${pid}`, written, uid)];
}

/** Returns the files of an ordinary process. Its `cantmove` is private, because /proc hides its files' names too. */
export function processFiles({ pid, uid, locked, cantmove }: HpcProcess): HpcFile[] {
  return [
    ...filesIn(`${pid}`, { where: 0, nmigs: 0 }),
    ...filesIn(`${pid}`, { cantmove: cantmove.join('\n') }, uid).map((file) => ({ ...file, isPrivate: true })),
    ...filesIn(`${pid}`, { lock: Number(locked), goto: '', migrate: '' }, uid),
  ];
}

/** Returns the files of decay/. A plain file cannot identify its writer as openMosix did, so root writes a PID. */
export function decayFiles(): HpcFile[] {
  return filesIn('decay', Object.fromEntries(Object.keys(DECAY_FILES).map((name) => [name, 0])), 0);
}

/** Parses a write to a job's file. @throws PlumpError PLUMP_USAGE if the value is invalid or the file is read-only */
export function jobRequest(name: string, value: string, job: HpcJob, members: readonly NodeView[]): JobRequest {
  switch (name) {
    case 'goto':
    case 'migrate':
      return { goto: value === '0' ? 'home' : value === '-1' || value === 'balance' ? 'best' : value };
    case 'lock':
      return { steer: { locked: parseSwitch(value) } };
    case 'decay':
      return { steer: { hints: value.split(/\s+/).reduce(withHint, job.hints) } };
    case 'migfilter':
      return { steer: { mask: { ...job.mask, filter: parseSwitch(value) } } };
    case 'migpolicy':
      return { steer: { mask: { ...job.mask, allow: parseSwitch(value) } } };
    case 'mignodes':
      return { steer: { mask: { ...job.mask, nodes: nodesOf(value, members) } } };
    default:
      throw new PlumpError('PLUMP_USAGE', `${name} is read-only`);
  }
}

/** Parses a PID that was written to a file of decay/. @throws PlumpError PLUMP_USAGE */
export function decayRequest(
  name: string,
  value: string,
  jobs: readonly HpcJob[],
): JobRequest & { readonly pid: number } {
  const job = jobs.find(({ pid }) => pid === parseWholeNumber(value));
  if (job === undefined)
    throw new PlumpError(
      'PLUMP_USAGE',
      `${value} is not a job of this home: write the PID of the job that the hint is for`,
    );
  return { pid: job.pid, steer: { hints: withHint(job.hints, DECAY_FILES[name] ?? 'clear') } };
}

/** Adds a hint, replacing any other hint of the same kind. */
function withHint(hints: readonly JobHint[], value: string): readonly JobHint[] {
  if (value === 'clear') return [];
  const kind = [KINDS, DECAYS].find((entry) => entry.some((hint) => hint === value));
  if (kind === undefined)
    throw new PlumpError(
      'PLUMP_USAGE',
      `unknown hint '${value.slice(0, 40)}': expected clear, ${[...KINDS, ...DECAYS].join(', ')}`,
    );
  return [...hints.filter((hint) => !kind.includes(hint)), value as JobHint];
}

/** Caches bit lists, because a long one is slow to compute and each is needed once a second. */
const BITS = new WeakMap<readonly number[], string>();

/** Formats an openMosix bit list, in which member n is 2^(n-1). */
function bitsOf(nodes: readonly number[]): string {
  const known = BITS.get(nodes);
  if (known !== undefined) return known;
  const bits = nodes.reduce((sum, number) => (number === 0 ? sum : sum | (1n << BigInt(number - 1))), 0n).toString();
  BITS.set(nodes, bits);
  return bits;
}

/** Parses a decimal or hexadecimal bit list, or a list of member names. */
function nodesOf(value: string, members: readonly NodeView[]): number[] {
  if (!/^(\d+|0x[0-9a-f]+)$/i.test(value)) return value.split(/[\s,]+/).map((entry) => findNode(members, entry).number);
  const bits = BigInt(value).toString(2);
  const nodes: number[] = [];
  for (let at = bits.length - 1; at >= 0; at--) if (bits[at] === '1') nodes.push(bits.length - at);
  const last = nodes.at(-1) ?? 0;
  if (nodes.length > MAX_NODES) throw new PlumpError('PLUMP_USAGE', `a mask has ${MAX_NODES} members at most`);
  if (last > 65_535) throw new PlumpError('PLUMP_USAGE', `no member has the number ${last}`);
  return nodes;
}
