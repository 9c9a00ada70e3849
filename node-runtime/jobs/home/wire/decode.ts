// Decodes the requests that deputies send over run.sock.
import { CPU_LEVELS, type ProgramNeeds } from '../../../common/model/cpu/architecture.ts';
import { ISA_LEVELS } from '../../../common/model/cpu/isa-level.ts';
import { textOf } from '../../../common/base/byte-text.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import { requestKeyOf, RUN_OPTIONS } from '../../../common/cli/run-options.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import type { PublishedPort } from '../../../common/model/job/guest-ops.ts';
import type { JobHint } from '../../../common/model/job/job.ts';
import {
  type Cores,
  type Extra,
  type JobSpec,
  MAX_CORES,
  MAX_EXTRAS,
  MAX_FORWARDED_PORTS,
  type Stdio,
  SOCKET_ADDRESSES,
} from '../../../common/model/job/job-spec.ts';
import type { NextCommand } from '../core/start/new-job.ts';
import { invalid, number, optional, type Records, recordsOf, required } from './records.ts';
import { reuseOf, usageOf } from './reported-usage.ts';
import { resumeOf, type ResumeRequest } from './resume-request.ts';

/** A request to run a program. It does not contain the caller's identity, which comes from the kernel. */
export interface RunRequest {
  readonly where: 'best' | 'home' | readonly string[];
  /** The job does not wait for a free CPU. */
  readonly now: boolean;
  readonly nomig: boolean;
  readonly cpuBaseline: boolean;
  readonly sameCpu: boolean;
  /** The PID of the `plumpos batch` that has started the deputy. */
  readonly batchPid: number | undefined;
  /** The PID of that batch's previous try at the job. */
  readonly retryOf?: number;
  /** When the deputy first sent this request, in milliseconds since 1970. */
  readonly askedAt?: number;
  /** The deputy runs inside a job. */
  readonly isInner?: true;
  /** The job must not start before the deputy has confirmed that. */
  readonly needsConfirmation?: true;
  /** The batch may have a next command for the job. */
  readonly isReusable?: true;
  readonly next?: NextCommand;
  /** The command is `plumpos sh`. */
  readonly isShell?: true;
  /** Which CPU the program and its interpreters are for, as the deputy reports it, and the value of `--needs`. */
  readonly architecture: Omit<ProgramNeeds, 'where'>;
  /** The members of `--only` and `--not`, as the user named them. */
  readonly only: readonly string[] | undefined;
  readonly not: readonly string[] | undefined;
  readonly hints: readonly JobHint[];
  readonly hostNetwork: boolean;
  /** The host name that `plumpos rsh` gives the job in place of home's. */
  readonly hostName: string | undefined;
  /** `--own-hostname` */
  readonly hasOwnHostName?: true;
  readonly memoryBytes: number;
  readonly cpus: number | undefined;
  readonly cores?: Cores;
  readonly lostTtlMs: number | undefined;
  /** The values of `--checkpoint` and `--retries`, if given. */
  readonly recovery?: { readonly checkpointMs?: number; readonly retries?: number };
  readonly publish: readonly PublishedPort[];
  /** The resolved paths of the program and its script interpreters. The agent does not verify them. */
  readonly files: readonly string[];
  /** Those of them that the user may only execute, so that her file server cannot read them. */
  readonly unreadable: readonly string[];
  /** Lines of the program's script that may tell what it needs (common/guesses/clues.ts). */
  readonly clues: readonly string[];
  /** The FIFOs and sockets among the arguments. */
  readonly specials: readonly string[];
  /** The real paths of the SQLite databases in WAL mode that the command names (system/native/wal-databases.c). */
  readonly databases: readonly string[];
  /** The inherited descriptors that the deputy left out, because they cannot follow the job to where it was sent. */
  readonly dropped: readonly number[];
  /** The numbers in the command that may be ports (system/native/clues.h). */
  readonly namedPorts?: readonly number[];
  readonly program: Pick<JobSpec, 'umask' | 'nice' | 'rlimits' | 'argv' | 'env' | 'stdio' | 'terminal' | 'ignore'> &
    HomeLinks;
}

/** What connects a job to its home besides stdio. */
type HomeLinks = Pick<JobSpec, 'extras' | 'forward' | 'sshAgent' | 'scratch' | 'cwdInode'>;

/** A deputy's final message, with the wait(2) status of its job. */
export interface EndedRequest {
  readonly id: string;
  readonly token: string;
  readonly waitStatus: number;
  /** What the shim has measured of the job's processes. */
  readonly usage?: { readonly cpuMs: number; readonly residentBytes: number };
  /** Background processes of the job run on, and the sender is their deputy from now on. */
  readonly isOutlived?: true;
  /** A write of the failed job has lacked space, or else the disk of its working directory is low on space. */
  readonly space?: 'lacking' | 'low';
  /** Why the deputy fails the job, as for a port that it was not given. */
  readonly deputyRefusal?: string;
}

/** A deputy asks how far its job's checkpoints have come. After `--stop` it also tells how much output it wrote. */
export interface ProgressRequest extends Pick<EndedRequest, 'id' | 'token'> {
  readonly delivered: readonly number[];
}

/** A deputy lists the signals that the job's shim has not confirmed. */
export interface LateSignalsRequest extends Pick<EndedRequest, 'id' | 'token'> {
  readonly signals: readonly number[];
}

export type DeputyRequest =
  | { readonly late: LateSignalsRequest }
  /** A deputy fails its job, and has printed this text. */
  | { readonly refused: Pick<EndedRequest, 'id' | 'token'> & { readonly text: string } }
  | { readonly run: RunRequest }
  | { readonly ended: EndedRequest }
  | { readonly resume: ResumeRequest }
  | { readonly progress: ProgressRequest }
  /** A process inside a job asks whether that job may start inner jobs. */
  | { readonly outer: true }
  /** `plumpos run` wants its defaults from this content of plumpos.config.json. */
  | { readonly config: Buffer };

/**
 * A message is a sequence of NUL-terminated `key=value` records, whose values are arbitrary bytes.
 * @throws PlumpError PLUMP_PROTOCOL
 */
export function decodeDeputyRequest(bytes: Buffer): DeputyRequest {
  const records = recordsOf(bytes);
  const verb = optional(records, 'verb');
  if (verb === 'run') return { run: runOf(records) };
  if (verb === 'resume') return { resume: resumeOf(records) };
  if (verb === 'progress') return { progress: progressOf(records) };
  if (verb === 'late') return { late: lateSignalsOf(records) };
  if (verb === 'outer') return { outer: true };
  if (verb === 'config') return { config: Buffer.from(required(records, 'text'), 'latin1') };
  if (verb === 'refused')
    return { refused: { id: required(records, 'id'), token: required(records, 'token'), text: refusalOf(records) } };
  if (verb !== 'ended') throw invalid(`unknown verb '${verb}'`);
  const waitStatus = number(records, 'status', 0, 2 ** 32) ?? 0;
  const space = optional(records, 'space');
  return {
    ended: {
      id: required(records, 'id'),
      token: required(records, 'token'),
      waitStatus,
      ...usageOf(records),
      ...((space === 'lacking' || space === 'low') && { space }),
      ...(records.has('outlived') && { isOutlived: true }),
      ...(records.has('refusal') && { deputyRefusal: refusalOf(records) }),
    },
  };
}

function refusalOf(records: Records): string {
  return withoutControls(required(records, 'refusal').slice(0, 256), '?');
}

function progressOf(records: Records): ProgressRequest {
  const delivered = records.get('delivered') ?? [];
  if (![0, 3].includes(delivered.length) || !delivered.every((text) => /^\d{1,15}$/.test(text)))
    throw invalid('malformed delivered records');
  return { id: required(records, 'id'), token: required(records, 'token'), delivered: delivered.map(Number) };
}

function lateSignalsOf(records: Records): LateSignalsRequest {
  const signals = [...new Set((records.get('signal') ?? []).map(Number))];
  if (!signals.every((signal) => Number.isInteger(signal) && signal >= 1 && signal <= 64))
    throw invalid('malformed signal records');
  return { id: required(records, 'id'), token: required(records, 'token'), signals };
}

function coresOf(records: Records): Pick<RunRequest, 'cores'> {
  const cores = optional(records, 'cores') === 'all' ? 'all' : number(records, 'cores', 1, MAX_CORES);
  return cores === undefined ? {} : { cores };
}

function recoveryOf(records: Records): Pick<RunRequest, 'recovery'> {
  const [seconds, retries] = [number(records, 'checkpoint', 10, 2 ** 31), number(records, 'retries', 1, 4096)];
  const recovery = { ...(seconds && { checkpointMs: seconds * 1000 }), ...(retries && { retries }) };
  return (seconds ?? retries) === undefined ? {} : { recovery };
}

const RUN_KEYS = new Set([
  ...Object.keys(RUN_OPTIONS).map(requestKeyOf),
  ...`verb hostname cwdinode umask nice rlimit fd tty ignore i386 isa file arg env extra dropped clue special database
  unreadable batch retryof interactive shell asked inner confirm named reusable next lastpid usage`.split(/\s+/),
]);

function runOf(records: Records): RunRequest {
  const retryOf = number(records, 'retryof', 1, 2 ** 22);
  const askedAt = number(records, 'asked', 0, Number.MAX_SAFE_INTEGER);
  for (const key of records.keys()) if (!RUN_KEYS.has(key)) throw invalid(`unknown key '${key}'`);
  const argv = records.get('arg') ?? [];
  if (argv.length === 0) throw invalid('no program');
  const on = optional(records, 'on');
  const tty = optional(records, 'tty');
  const ignore = optional(records, 'ignore');
  const seconds = number(records, 'lostttl', 1, 2 ** 31);
  return {
    where: on !== undefined ? on.split(',') : records.has('home') ? 'home' : 'best',
    now: records.has('now') || (records.has('interactive') && !records.has('cores')),
    nomig: records.has('nomig'),
    cpuBaseline: records.has('cpubaseline'),
    sameCpu: records.has('samecpu'),
    batchPid: number(records, 'batch', 1, 2 ** 22),
    ...(retryOf !== undefined && { retryOf }),
    ...(askedAt !== undefined && { askedAt }),
    ...(records.has('shell') && { isShell: true }),
    ...(records.has('inner') && { isInner: true }),
    ...(records.has('confirm') && { needsConfirmation: true }),
    ...reuseOf(records),
    architecture: architectureOf(records),
    only: optional(records, 'only')?.split(','),
    not: optional(records, 'not')?.split(','),
    hints: hintsOf(records),
    hostNetwork: optional(records, 'net') === 'host',
    hostName: hostNameOf(records),
    ...(records.has('ownhostname') && { hasOwnHostName: true }),
    memoryBytes: number(records, 'mem', 1, Number.MAX_SAFE_INTEGER) ?? 0,
    cpus: number(records, 'cpu', 1, 4096),
    lostTtlMs: seconds === undefined ? undefined : seconds * 1000,
    ...coresOf(records),
    ...recoveryOf(records),
    publish: (records.get('publish') ?? []).map(portOf),
    files: records.get('file') ?? [],
    unreadable: (records.get('unreadable') ?? []).slice(0, MAX_CLUES),
    clues: (records.get('clue') ?? []).slice(0, 2 * MAX_CLUES),
    specials: (records.get('special') ?? []).slice(0, MAX_CLUES),
    databases: (records.get('database') ?? []).slice(0, MAX_CLUES),
    dropped: numbers(records, 'dropped', MAX_FD, MAX_EXTRAS),
    ...(records.has('named') && { namedPorts: numbers(records, 'named', 65_535, 3 * C_CONSTANTS.MAX_NAMED_PORTS) }),
    program: {
      umask: Number.parseInt(required(records, 'umask'), 8),
      nice: number(records, 'nice', -20, 19) ?? 0,
      rlimits: (records.get('rlimit') ?? []).map(rlimitOf),
      argv,
      env: records.get('env') ?? [],
      stdio: stdioOf(records.get('fd') ?? []),
      ...homeLinksOf(records),
      ...(tty === undefined ? {} : { terminal: terminalOf(tty) }),
      ...(ignore === undefined ? {} : { ignore }),
    },
  };
}

const MAX_CLUES = 32;
const MAX_FD = 2 ** 20;

function homeLinksOf(records: Records): HomeLinks {
  const extras = (records.get('extra') ?? []).map(extraOf);
  const forward = numbers(records, 'forward', 65_535, MAX_FORWARDED_PORTS);
  const cwdInode = optional(records, 'cwdinode')?.match(/^\d{1,20}$/)?.[0];
  if (extras.length > MAX_EXTRAS) throw invalid(`more than ${MAX_EXTRAS} descriptors`);
  return {
    ...(extras.length > 0 && { extras }),
    ...(forward.length > 0 && { forward }),
    ...(records.has('sshagent') && { sshAgent: true }),
    ...(records.has('scratch') && { scratch: true }),
    ...(cwdInode !== undefined && { cwdInode }),
  };
}

function extraOf(text: string): Extra {
  const [, number, kind = ''] = /^(\d{1,6}):([^]+)$/.exec(text) ?? [];
  const fd = Number(number);
  if (!(fd > 2)) throw invalid(`extra '${text.slice(0, 40)}'`);
  if (kind === 'in' || kind === 'out' || kind === 'null' || kind === 'tty') return { fd, kind };
  const socket = /^socket:(.*)$/.exec(kind)?.[1];
  if (socket !== undefined && SOCKET_ADDRESSES.test(socket)) return { fd, kind: { socket } };
  const [, name, other] = /^(same|real):(\d{1,6})$/.exec(kind) ?? [];
  if (name === undefined) return { fd, kind: fileOf(kind) };
  return { fd, kind: name === 'same' ? { same: Number(other) } : { real: Number(other) } };
}

/** The distinct values of a repeated key, each from 1 to `max`. */
function numbers(records: Records, key: string, max: number, maxCount: number): number[] {
  const values = [...new Set(records.get(key))].map((text) => (/^\d{1,7}$/.test(text) ? Number(text) : 0));
  if (values.some((value) => value < 1 || value > max)) throw invalid(`a value of '${key}' is not from 1 to ${max}`);
  if (values.length > maxCount) throw invalid(`more than ${maxCount} values of '${key}'`);
  return values;
}

function architectureOf(records: Records): RunRequest['architecture'] {
  const name = optional(records, 'needs');
  const needs = CPU_LEVELS.find((level) => level === name);
  if (name !== undefined && needs === undefined) throw invalid(`needs=${name.slice(0, 40)}`);
  const mark = optional(records, 'isa');
  const level = ISA_LEVELS.find((known) => mark?.startsWith(`${known} `));
  if (mark !== undefined && level === undefined) throw invalid(`isa=${mark.slice(0, 40)}`);
  const isa = mark && level && { level, file: withoutControls(textOf(mark.slice(level.length + 1)), '?') };
  return { ...(records.has('i386') && { abi: 'i386' }), ...(needs && { needs }), ...(isa && { isa }) };
}

function hostNameOf(records: Records): string | undefined {
  const name = optional(records, 'hostname');
  if (name !== undefined && !/^[\w.:-]{1,64}$/.test(name)) throw invalid(`hostname=${name.slice(0, 70)}`);
  return name;
}

const DECAYS: ReadonlyMap<string, JobHint> = new Map([
  ['no', 'nodecay'],
  ['slow', 'slowdecay'],
  ['fast', 'fastdecay'],
]);

function hintsOf(records: Records): JobHint[] {
  const name = optional(records, 'decay');
  const decay = name === undefined ? undefined : DECAYS.get(name);
  if (name !== undefined && decay === undefined) throw invalid(`decay=${name.slice(0, 40)}`);
  const kind = (['cpujob', 'iojob'] as const).filter((hint) => records.has(hint));
  return [...kind, ...(decay === undefined ? [] : [decay])];
}

function stdioOf(texts: readonly string[]): Stdio[] {
  const stdio: Stdio[] = ['closed', 'closed', 'closed'];
  for (const text of texts) {
    const fd = Number(text.slice(0, 1));
    if (!(fd >= 0 && fd <= 2) || text[1] !== ':') throw invalid(`fd '${text.slice(0, 40)}'`);
    stdio[fd] = kindOf(text.slice(2));
  }
  return stdio;
}

function kindOf(text: string): Stdio {
  if (text === 'pipe' || text === 'null' || text === 'tty' || text === 'closed') return text;
  const same = /^same:([01])$/.exec(text);
  return same ? { same: Number(same[1]) } : fileOf(text);
}

function fileOf(text: string): Extract<Stdio, { path: string }> {
  const file = /^file:(\d{1,10}):(-?\d{1,16}):(?:(\d{1,20}):)?([^]+)$/.exec(text);
  if (!file) throw invalid(`a descriptor of kind '${text.slice(0, 40)}'`);
  const [, flags, offset, inode, path = ''] = file;
  return { flags: Number(flags), offset: Math.max(0, Number(offset)), path, ...(inode !== undefined && { inode }) };
}

function rlimitOf(text: string): JobSpec['rlimits'][number] {
  const parts = /^(\d{1,2}):(\d{1,20}):(\d{1,20})$/.exec(text);
  if (!parts) throw invalid(`rlimit '${text.slice(0, 60)}'`);
  return { resource: Number(parts[1]), soft: parts[2] as string, hard: parts[3] as string };
}

function terminalOf(text: string): NonNullable<JobSpec['terminal']> {
  const parts = /^(\d{1,5}):(\d{1,5}):([0-9a-f]*)$/.exec(text);
  if (!parts) throw invalid('malformed tty record');
  return { rows: Number(parts[1]), columns: Number(parts[2]), termios: parts[3] as string };
}

function portOf(text: string): PublishedPort {
  const parts = /^(?:([0-9.]{7,15}):)?(\d{1,5})$/.exec(text);
  const port = Number(parts?.[2]);
  if (!parts || port < 1 || port > 65_535) throw invalid(`port '${text.slice(0, 40)}'`);
  return parts[1] === undefined ? { port } : { address: parts[1], port };
}
