// The operations that a job's home and its hosts perform for each other. docs/internals/migration.md gives their order.
import type {
  DumpRecord,
  FileParts,
  GuestExit,
  GuestRef,
  GuestView,
  ImageTarget,
  LaneOffer,
  OffloadRequest,
  OffloadResult,
  PrecopyRecord,
  QuiesceRecord,
  Reservation,
  Started,
} from './guest.ts';
import type { HomeMount, JobSpec, JobTraits, JobUser, FileAccess } from './job-spec.ts';
import type { Finding } from '../cpu/cpu-rules.ts';
import type { Obstacle } from '../obstacles/obstacle.ts';

/**
 * The operations that a home requests from a host. jobs/host/guests.ts implements them locally, and the RPC client
 * implements them for other members. Every operation is idempotent, because a reply can be lost.
 *
 * A refusal is a PlumpError PLUMP_REFUSED with the reason. PLUMP_UNREACHABLE means that the host did not answer, so
 * the outcome is unknown. `move` identifies a migration by the generation of its target. Generations are never reused,
 * so jobs/host/core/host-request-guard.ts can reject a late request from an aborted migration.
 */
export interface HostOps {
  /** Reserves memory and registers the token. The reservation expires if no further request follows. */
  reserve(ref: GuestRef, want: Reservation): Promise<void>;
  /** @param want replaces the `reserve` call for the job for which this host has kept a lane */
  start(ref: GuestRef, spec: JobSpec, token: string, want?: Reservation): Promise<Started>;
  /** Inspects the guest now and returns the reasons why it cannot migrate; empty if it can. */
  cantmove(ref: GuestRef): Promise<readonly Obstacle[]>;
  /** Returns the traits of the guest's code, which decide the unlike CPUs to which it can move. */
  scan(ref: GuestRef): Promise<readonly Finding[]>;
  /** Tells the guest's guard that the job cannot come home. A held thread then gets its illegal instruction. */
  dropHold(ref: GuestRef): Promise<void>;
  /** Lists what a target should read before the pause. */
  libraries(ref: GuestRef): Promise<FileParts>;
  /** Sets up what a migrating job needs on the target, apart from its images. */
  prepare(ref: GuestRef, spec: JobSpec, libraries?: FileParts): Promise<void>;
  /** Connects the source to the target and sends the shim's executable. */
  link(ref: GuestRef, to: ImageTarget): Promise<PrecopyRecord>;
  /** Sends the memory that the running guest has written since the last round. */
  precopy(ref: GuestRef, to: ImageTarget): Promise<PrecopyRecord>;
  /** Closes the guest's byte stream and takes its network down. The guest keeps running. */
  quiet(ref: GuestRef, move: number): Promise<QuiesceRecord>;
  /** Dumps the guest and streams its memory to the target. The guest then stays stopped until home decides. */
  dump(ref: GuestRef, to: ImageTarget): Promise<DumpRecord>;
  /** Sends the remaining images to the target. */
  send(ref: GuestRef, to: ImageTarget): Promise<void>;
  /** Restores the guest, checks it and leaves it stopped. */
  restore(ref: GuestRef, spec: JobSpec, token: string, record: DumpRecord): Promise<void>;
  /** Brings the network of a prepared guest up and lets it run. */
  go(ref: GuestRef): Promise<void>;
  /**
   * Rolls a migration back on the source, from any step. It ends an operation that is still running, repairs the
   * sockets, brings the network up and lets the guest run.
   */
  resume(ref: GuestRef, move: number): Promise<void>;
  /**
   * Kills this generation, waits until its cgroup is empty and removes its resources. It may be called at any time; a
   * concurrent operation on the guest is rejected. Resolves to what the host knows about the guest's end.
   * It also closes the lane that waits for this copy.
   */
  discard(ref: GuestRef, lane?: LaneOffer): Promise<GuestExit>;
  /** Delivers a signal once per token. PLUMP_BUSY during a migration, which alone may continue the guest's tasks. */
  signal(ref: GuestRef, signal: number, token: string): Promise<void>;
  /** Fails with PLUMP_BUSY during a migration. */
  nice(ref: GuestRef, nice: number): Promise<void>;
  /** Updates the traits that the balancer uses, for example after the job was locked or its mask was changed. */
  steer(ref: GuestRef, traits: JobTraits): Promise<void>;
  /** Lists the guests of this host. A remote home sees only its own jobs. */
  list(): Promise<readonly GuestView[]>;
}

/** Receives images from another member: the shim, the rounds of a pre-copy, the memory of the dump and the rest. */
export interface ImageReceiver {
  /**
   * Checks that images are expected. The returned signal aborts when the copy is discarded.
   * @param sender overlay address that the images come from; it must match the reservation
   */
  admit(ref: GuestRef, sender: string, token: string): Promise<AbortSignal>;
  receiveShim(ref: GuestRef, sender: string, token: string, images: AsyncIterable<Uint8Array>): Promise<void>;
  receiveRound(ref: GuestRef, sender: string, token: string, images: AsyncIterable<Uint8Array>): Promise<void>;
  receiveMemory(ref: GuestRef, sender: string, token: string, images: AsyncIterable<Uint8Array>): Promise<void>;
  receive(ref: GuestRef, sender: string, token: string, images: AsyncIterable<Uint8Array>): Promise<void>;
}

/** The kinds of image stream. */
export type ImagePart = 'shim' | 'round' | 'memory' | 'rest';

/** The target of an image stream. The first stream of a migration decides which way all of them take. */
export interface ImageDestination extends ImageTarget {
  /** The expected size of all images, if it is known. */
  readonly expectedBytes?: number | undefined;
}

/** Sends one stream of images to another member. Rejects if the target refuses it or is unreachable. */
export type SendImages = (
  ref: GuestRef,
  to: ImageDestination,
  part: ImagePart,
  images: AsyncIterable<Uint8Array>,
) => Promise<void>;

/** Where a job's packets go at home. */
export type RouteTarget = 'here' | 'nowhere' | { readonly member: string };

/** A port on which home listens for a job. */
export interface PublishedPort {
  /** A dotted IPv4 address. If it is missing, home listens on all its addresses. */
  readonly address?: string;
  readonly port: number;
}

/** A mount of home that other members cannot use, and the reason. */
export interface UnfollowedMount {
  readonly path: string;
  readonly reason: string;
  /** It is /mfs, which a job has on every member without its home. */
  readonly mfs?: true;
  /** Set for an automounter's directory: the served mounts in it, to which the reason does not apply. */
  readonly except?: readonly string[];
  /** It is served for a job that needs it. */
  readonly isOptional?: true;
}

/** Home's mounts, divided into those that a job has on every member and the others. */
export interface ChosenMounts {
  /** Ordered with `/` first and parents before children. */
  readonly followed: readonly HomeMount[];
  readonly unfollowed: readonly UnfollowedMount[];
}

/** What is now at the path of an earlier mount: a served mount, only the directory, or nothing. */
export type MountFate = 'served' | 'folder' | 'nothing';

/** Access to home's files, and which mounts it covers. */
export interface GrantedAccess extends FileAccess {
  fateOf(path: string): MountFate;
  /** False once home has unmounted one of the served file systems. */
  isCurrent(): boolean;
}

/**
 * Home's file servers, routes and ports. `member` is an overlay address and may be home's own, because a job
 * that has returned home uses a file server too. Every operation is idempotent.
 */
/** A job that goes on trying to change files after a failed write. */
export interface StuckJob {
  readonly id: string;
  /** On the wall clock, or 0 if there has been no report. */
  readonly reportedAt: number;
}

export interface HomeKernel {
  /**
   * Lets the member use home's files as this user.
   * @param mounts those of a job that the member is to get
   */
  grant(member: string, user: JobUser, mounts?: readonly HomeMount[]): Promise<GrantedAccess>;
  /** The members and users that have not been fenced, including those of an earlier agent. */
  grants(): Promise<readonly { readonly member: string; readonly user: JobUser }[]>;
  /** Whether this member cannot mount any home's files, not even its own. */
  lacksFuse(): boolean;
  /** The PID of the server for this user's jobs at home itself, if one runs. */
  ownFileServer(user: JobUser): number | undefined;
  /** The `userKey` of each silent member and user that holds a lock for which a process waits, unless on such a member. */
  awaitedLocks(isSilent: (member: string) => boolean): Promise<ReadonlySet<string>>;
  /** The last report of this user's servers. */
  stuckJob(uid: number): StuckJob;
  /** Sets the ids of the jobs that change no file and hold no lock there, until the next call or the member's fence. */
  restrict(member: string, user: JobUser, fencedJobs: readonly string[]): Promise<void>;
  /** Refuses the member's calls until the next grant. The member drops all but the system files from its cache. */
  rest(member: string, user: JobUser): Promise<void>;
  /** Ends the access for good, and frees the member's locks. A later grant does not reach the tasks that had this one. */
  fence(member: string, user: JobUser): Promise<void>;
  /** Routes the packets for a job's address, which the other jobs with this uid can then reach. */
  route(address: string, to: RouteTarget, uid: number): Promise<void>;
  /** The addresses that have not been released, including those of an earlier agent. */
  addresses(): Promise<readonly string[]>;
  /** Sets all ports on which home listens for the job. */
  publish(id: string, address: string, ports: readonly PublishedPort[]): Promise<void>;
  /** Removes the route and ports of an ended job, including those that an earlier agent opened. */
  release(id: string, address: string, ports: readonly PublishedPort[]): Promise<void>;
  /** @param wanted paths whose mounts are served even if they are `remote` */
  homeMounts(wanted?: readonly string[]): Promise<ChosenMounts>;
}

/** The requests that a host sends to a job's home. The sender must be the job's current host. */
export interface HomeOps {
  exited(ref: GuestRef, exit: GuestExit): Promise<void>;
  /** Asks home to take the guest off this member (expel, shutdown). Resolves when it is gone, or rejects with why. */
  takeAway(ref: GuestRef): Promise<void>;
  /** Like {@link takeAway}, for a guest that has outgrown this member and has this size now. */
  findRoom(ref: GuestRef, memoryBytes: number): Promise<void>;
  /** Proposes a target that this member's balancer found. Home decides, migrates the job and reports the outcome. */
  giveAway(ref: GuestRef, place: OffloadRequest): Promise<OffloadResult>;
}
