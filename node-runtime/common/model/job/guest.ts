// Types and decoders for the data that a home and a host exchange about a guest.
import {
  amount,
  boolean,
  bytes,
  choice,
  type Decoded,
  integer,
  list,
  object,
  optional,
  text,
} from '../../base/decoder.ts';
import { decodePid, inodeText, type JobSpec, overlayAddressText, tokenText } from './job-spec.ts';
import { decodeLoadFigures } from '../member/load-figures.ts';
import { CODE_TRAITS } from '../cpu/cpu-rules.ts';

/** Text that is shown to users must not contain terminal control characters. */
const NO_CONTROLS = /^\P{Cc}*$/u;

export const jobIdText = text({ max: 8, pattern: /^[0-9a-f]{8}$/ });

/** Identifies one copy of a job: its home's overlay address, its ID, and a generation that grows with each move. */
export const decodeGuestRef = object({
  home: overlayAddressText,
  id: jobIdText,
  generation: integer(1, 999_999),
});
export type GuestRef = Decoded<typeof decodeGuestRef>;

/** A lane waits for its next job for the time of the linger, but no longer than this. */
export const MAX_LANE_IDLE_MS = 60_000;

/** Asks a host to keep an ended job's lane for the job that will have this ID. */
export const decodeLaneOffer = object({ id: jobIdText, keepMs: integer(1, MAX_LANE_IDLE_MS) });
export type LaneOffer = Decoded<typeof decodeLaneOffer>;

/** The copy for which a lane waits. */
export function laneRef(home: string, { id }: Pick<LaneOffer, 'id'>): GuestRef {
  return { home, id, generation: 1 };
}

/** The request that a host must accept before a job starts there or migrates there. */
export const decodeReservation = object({
  token: tokenText,
  uid: integer(0, 2 ** 32 - 2),
  memoryBytes: integer(),
  /** Size of the images that will arrive; 0 for a start. */
  imageBytes: integer(),
  /** CPU features that the host must have. */
  cpuFlags: list(text({ max: 32 }), 256),
  /** Overlay address of the member that will send the images; missing for a start. */
  source: optional(overlayAddressText),
  /** The job's IPv4 address, so that its network is ready before the images arrive. Missing with `--net host`. */
  address: optional(text({ max: 15, pattern: /^[\d.]+$/ })),
  /** See {@link JobSpec}. */
  ownResolver: optional(boolean),
  /** The job uses /mfs, so a member without it must refuse before the job is frozen. */
  usesMfs: optional(boolean),
  /** The copy only tests a checkpoint. It cannot change the job's files, and the host refuses to let it run. */
  isTrial: optional(boolean),
  /** The outputs that the job may rename during the trial, and that a resume would recreate. */
  standIns: optional(list(object({ path: bytes(4096), mode: integer(0, 0o7777) }))),
  /** The job is a command of `plumpos sh`, which is expected to wait for its home's files a good part of the time. */
  isShell: optional(boolean),
  /** ID under which this host's balancer has reserved capacity for the job. Missing if the balancer was not asked. */
  reservationId: optional(integer(0, 2 ** 32 - 1)),
});
export type Reservation = Decoded<typeof decodeReservation>;

/** A file lock as the shim lists it, with the fields in the shim's order. */
const lock = object({
  /** The PID inside the job, and the file descriptor. */
  inside: integer(1),
  fd: integer(),
  kind: choice('fcntl', 'flock', 'ofd', 'lease'),
  mode: choice('read', 'write'),
  start: integer(),
  /** The last locked byte, or -1 for the end of the file. */
  end: integer(-1),
  /** Device and inode. For a lock in homefs it is the ticket with which the target takes it over, if there is one. */
  file: text({ max: 64 }),
  /** The address of a mapping that holds it in place of `fd`. */
  mapping: optional(integer(1)),
});

/** The state that the source records when it quiesces a job. */
export const decodeLocks = list(lock);

export const decodeQuiesceRecord = object({
  /** PIDs, inside the job, of tasks that were already stopped. They stay stopped. */
  stopped: list(integer(1)),
  /** Only the checkpoints of earlier releases have it. CRIU takes these locks itself. */
  locks: optional(list(lock)),
});
export type QuiesceRecord = Decoded<typeof decodeQuiesceRecord>;

/** A task at the time of the dump. A restored task that differs from it is not allowed to run. */
const taskFacts = object({
  pid: integer(1),
  name: bytes(64),
  stopped: boolean,
  /** Absolute paths, inside the job, of the files that it holds; sorted and unique. */
  files: list(bytes(4096)),
});

/** A file of home that the job has open or mapped. */
const decodeHeldFile = object({
  path: bytes(4096),
  /** It shows whether the name leads to another file by the time of a restore. */
  inode: optional(inodeText),
  /** It is a program, library or script, or is mapped privately. The job's memory depends on its contents. */
  isCode: boolean,
  /** No task has it open for writing, or can write it through a mapping. */
  isReadOnly: optional(boolean),
});
export type HeldFile = Decoded<typeof decodeHeldFile>;

export const MAX_FILE_PARTS = 2048;
/** The parts of home's files that the restore of a job will read. */
export const decodeFileParts = list(
  object({ path: bytes(4096), offset: integer(), length: integer() }),
  MAX_FILE_PARTS,
);
export type FileParts = Decoded<typeof decodeFileParts>;

/** SIGHUP, SIGINT, SIGQUIT and SIGTERM, with which a user asks a program to end. */
export const TERMINATING_SIGNALS: readonly number[] = [1, 2, 3, 15];

/** The source's report of a dump. The target checks the restored job against it. */
export const decodeDumpRecord = object({
  quiet: decodeQuiesceRecord,
  bytes: integer(),
  /** How long the job was frozen, as CRIU reports it. */
  frozenMs: amount,
  tasks: list(taskFacts),
  files: optional(list(decodeHeldFile)),
  /** The locks in homefs, which are not in the images. */
  homeLocks: optional(list(lock)),
  /** The first write that has failed at home. The target's file server goes on fencing the job. */
  unsaved: optional(object({ errno: integer(1, 255), path: text({ max: 1024 }) })),
  /** The temporary files of which a checkpoint has copies, which stand in for them if they are deleted. */
  spares: optional(list(bytes(4096))),
  /** The members on which the processes with these stack addresses made their last exec, for /mfs/lastexec. */
  execs: optional(list(object({ stack: integer(), member: overlayAddressText }))),
  /** The PID that the job's next process or thread gets. Without it, the job counts from its `firstPid`. */
  nextPid: optional(decodePid),
  /** The PIDs of the processes outside the job for which it has stand-ins. */
  strangers: optional(list(decodePid)),
  /** The remote port of a connection to a program outside the job. Only a checkpoint has it. */
  outsidePort: optional(integer(0, 65_535)),
  /** The job was adapted as the dump's request asked. */
  isAdapted: optional(boolean),
});
export type DumpRecord = Decoded<typeof decodeDumpRecord>;

/** The cgroup controllers behind `--mem` and `--cpu`. */
export const LIMIT_CONTROLLERS = ['memory', 'cpu'] as const;
export type LimitController = (typeof LIMIT_CONTROLLERS)[number];
const decodeControllers = list(choice(...LIMIT_CONTROLLERS), LIMIT_CONTROLLERS.length);

/** The controllers that a job's limits need. */
export function controllersOf({ memoryBytes, cpuPercent }: JobSpec['limits']): LimitController[] {
  return LIMIT_CONTROLLERS.filter((name) => (name === 'memory' ? memoryBytes : cpuPercent) !== undefined);
}

/** The result of starting a program. */
export const decodeStarted = object({
  /** The errno of execve, if it failed. */
  exec: optional(integer(1, 4095)),
  text: optional(text({ max: 1024 })),
  /** The job's limits that this host cannot enforce. */
  unenforced: optional(decodeControllers),
});
export type Started = Decoded<typeof decodeStarted>;

const fileText = text({ max: 512, pattern: NO_CONTROLS });

/** What a scan has found in a guest's code. */
export const decodeFindings = list(object({ trait: choice(...CODE_TRAITS), file: fileText }), 32);

/**
 * Why a guard wants a job to go home: it has met an illegal instruction or code with this trait, or starts a container.
 * The job can also go on where it is (`optional`), only at home (`needed`), or nowhere (`fatal`).
 */
const decodeHold = object({
  urgency: choice('optional', 'needed', 'fatal'),
  reason: choice('instruction', 'container', ...CODE_TRAITS),
  file: fileText,
});
export type Hold = Decoded<typeof decodeHold>;

/** The CPU to which a guest is adapted before its dump. */
const decodeAdaptation = object({
  xsave: object({ mask: integer(0, 2 ** 32 - 2), bytes: integer(1, 2 ** 20) }),
  hasXsavec: boolean,
  /** The features that the job has seen and that CPU lacks. */
  missing: list(text({ max: 32 }), 256),
  forbidden: list(choice(...CODE_TRAITS), CODE_TRAITS.length),
});
export type Adaptation = Decoded<typeof decodeAdaptation>;

/** The states of a guest on its host. `over` means that its PID 1 has exited. */
const GUEST_STATES = [
  'reserved',
  'starting',
  'running',
  'quiet',
  'dumping',
  'dumped',
  'receiving',
  'restoring',
  'queued',
  'prepared',
  'over',
] as const;

/** What one copy of a job has used, for the job's record. */
const decodeGuestUsage = object({
  cpuMs: integer(),
  /** The sum of the times that its threads waited for a CPU. */
  waitMs: integer(),
  /** The memory of all its processes, without the file cache. */
  ownBytes: integer(),
  /** The highest resident size that one of its processes has had, and the most that one has of mapped files. */
  residentBytes: integer(),
  mappedBytes: integer(),
});
export type GuestUsage = Decoded<typeof decodeGuestUsage>;

/** A guest as its host sees it. */
export const decodeGuestView = object({
  ref: decodeGuestRef,
  uid: integer(0, 2 ** 32 - 2),
  state: choice(...GUEST_STATES),
  command: bytes(4096),
  tasks: integer(),
  memoryBytes: integer(),
  /** Expected size of its memory images. Memory that several tasks share counts once for each. */
  imageBytes: integer(),
  /** CPU time used on this host. */
  cpuMs: integer(),
  /** Time that its tasks waited for a CPU on this host; 0 if the kernel does not report it. */
  waitedMs: integer(),
  usage: optional(decodeGuestUsage),
  /** The terminating signals that all of its processes ignore. */
  ignoredSignals: optional(list(integer(1, 64), TERMINATING_SIGNALS.length)),
  /** Its share of the host's CPU limit for guests, where 100 is one CPU. */
  cpuShare: optional(integer(1)),
  /** It has used a member's files through /mfs on this host. */
  usesMfs: optional(boolean),
  /** While it migrates away: the memory that was sent, and an estimate of that figure at the end of this round. */
  transfer: optional(object({ sentBytes: integer(), dueBytes: integer() })),
  hold: optional(decodeHold),
  /** Its limits that this host cannot enforce. */
  unenforced: optional(decodeControllers),
});
export type GuestView = Decoded<typeof decodeGuestView>;

/** The host's report after a guest's PID 1 has exited. */
export const decodeGuestExit = object({
  /** The cause of an abnormal end, such as lack of memory. Missing if the guest ended by itself. */
  text: optional(text({ max: 1024, pattern: NO_CONTROLS })),
  /** Set if the kernel has killed it for memory: its peak, or 0 if that is unknown. */
  killedAtBytes: optional(integer()),
  usage: optional(decodeGuestUsage),
  /** Why the host has ended the guest while its home was away. */
  endedBecause: optional(text({ max: 256, pattern: NO_CONTROLS })),
  /** The answer to a {@link LaneOffer}. */
  isLaneKept: optional(boolean),
});
export type GuestExit = Decoded<typeof decodeGuestExit>;

/** Why a balancer moves a job. See `AskReason` in load-message.ts; `files` are those that it uses in /mfs. */
const OFFLOAD_REASONS = ['load', 'memory', 'leave', 'files'] as const;
export type OffloadReason = (typeof OFFLOAD_REASONS)[number];

/** Whether the host must be rid of the job as early as possible. */
export function isUrgentReason(why: OffloadReason): boolean {
  return why === 'memory' || why === 'leave';
}

/** The target that a host's balancer proposes for a guest. */
export const decodeOffloadRequest = object({
  /** Overlay address of the member that has reserved capacity for the guest. */
  to: overlayAddressText,
  /** ID of that reservation. A job that goes to its files has none. */
  reservationId: optional(integer(0, 2 ** 32 - 1)),
  why: choice(...OFFLOAD_REASONS),
});
export type OffloadRequest = Decoded<typeof decodeOffloadRequest>;

/**
 * The result of an offload request. `stays`: home or the job's settings forbid the move. `busy`: home has too many
 * migrations in progress. `failed`: the target failed. `aborted`: the migration failed for any other reason.
 */
export const decodeOffloadResult = object({
  outcome: choice('moved', 'stays', 'busy', 'failed', 'aborted'),
  /** The migration began, so it has consumed the reservation. */
  begun: optional(boolean),
  /** After `moved`: how long the job stood still. */
  stillMs: optional(amount),
  text: optional(text({ max: 1024, pattern: NO_CONTROLS })),
});
export type OffloadResult = Decoded<typeof decodeOffloadResult>;

/** The maximum number of pre-copy rounds in one migration. */
export const MAX_ROUNDS = 8;

/** The source's report after a round of pre-copy. */
export const decodePrecopyRecord = object({
  /** Another round would shorten the pause. */
  more: boolean,
  /** The size that the memory images on the target would have after the next round or the dump. */
  imageBytes: integer(),
});
export type PrecopyRecord = Decoded<typeof decodePrecopyRecord>;

/** The receiver of a guest's images. */
export const decodeImageTarget = object({
  overlay: overlayAddressText,
  generation: integer(1, 999_999),
  /** Token of that generation. */
  token: tokenText,
  /** For `precopy`, the number of the round. For `dump`, the rounds on which it may build. */
  rounds: optional(integer(0, MAX_ROUNDS)),
  /** The images become a checkpoint at home. `base` is the token of the stored one, if they may build on it. */
  checkpoint: optional(object({ base: optional(tokenText) })),
  /** For `dump`, if the target's CPU is unlike. A checkpoint is taken even if the job cannot be adapted. */
  adapt: optional(decodeAdaptation),
});
export type ImageTarget = Decoded<typeof decodeImageTarget>;

/** The load and capacity that a member reports for placing jobs. */
export const decodeMemberLoad = object({
  /** Processes that are running or waiting for a CPU. */
  runnable: amount,
  cpus: integer(1),
  freeBytes: integer(),
  /** Why the member accepts no guests at the moment. */
  closed: optional(text({ max: 256, pattern: NO_CONTROLS })),
  /** Why no job can migrate to or from it. */
  immobile: optional(text({ max: 256, pattern: NO_CONTROLS })),
  /** The limits that it cannot enforce. */
  unenforced: optional(decodeControllers),
  /** The figures of its balancer. */
  figures: optional(decodeLoadFigures),
});
export type MemberLoad = Decoded<typeof decodeMemberLoad>;
