// Creates the record of a job from a start request.
import type { GuestUsage } from '../../../../common/model/job/guest.ts';
import type { JobSpec } from '../../../../common/model/job/job-spec.ts';
import type { HomeDeps } from '../home-deps.ts';
import type { JobTable } from '../job-table.ts';
import type { Deputy, Job, JobOptions } from '../../../job/core/job.ts';
import { type JobUsage, NO_USAGE } from '../../../job/core/job-usage.ts';
import type { Lane } from './lanes.ts';
import { pinnedObstacles, staysHome } from './placement.ts';
import type { Obstacle } from '../../../../common/model/obstacles/obstacle.ts';

type Deps = Pick<HomeDeps, 'settings' | 'self' | 'clock' | 'newToken'> & { readonly table: JobTable };

/** What a deputy adds to the request for a command that its own job is to run next. */
export interface NextCommand {
  /** The number of commands that the job has run. */
  readonly number: number;
  /** The PID that the job has handed out last, and what it has used so far. Both come from its host. */
  readonly lastPid: number;
  readonly usage?: Pick<GuestUsage, 'cpuMs' | 'residentBytes'>;
}

/** A user's request to run a program. */
export interface StartRequest {
  readonly deputy: Deputy;
  /** Home adds the network: the job gets its own address unless `hostNetwork` is set. */
  readonly spec: Omit<JobSpec, 'orphanMs' | 'network' | 'stays'>;
  /** What the job uses that only home has. */
  readonly used: readonly Obstacle[];
  readonly hostNetwork: boolean;
  readonly options: JobOptions;
  /** The job does not wait for a free CPU: it has `--now`, or a user waits at its terminal. */
  readonly now?: boolean;
  /** The `deputy` is an ordinary process that is to be captured, and the spec names its placeholder. */
  readonly isCapture?: boolean;
  /** For `plumpos resume`: the address that the job had, to which its sockets may be bound, and what it has used. */
  readonly address?: string;
  readonly usedMs?: number;
  readonly usage?: JobUsage;
  /** The PID of its batch's previous try at the job. */
  readonly retryOf?: number | undefined;
  readonly next?: NextCommand | undefined;
  /** For a job that may run further commands. It changes when a mount is replaced by another one with the same path. */
  readonly mountTable?: string | undefined;
  /** When the deputy first sent the request, perhaps to an earlier agent, on the wall clock. */
  readonly askedAt?: number | undefined;
  /** Aborts if the deputy disconnects. */
  readonly withdrawn: AbortSignal;
  /** Called if the `jobs` limit holds the request back, with the number of requests ahead of it. */
  onQueued(ahead: number): void;
  /** Called whenever the request has to wait, for that limit or for a CPU. */
  onWait?(what: 'limit' | 'cpu' | 'fence'): void;
  onWarning?(text: string): void;
  /** Called when the job has its turn. The job is created only once the result has resolved. */
  readonly confirm?: (() => Promise<unknown>) | undefined;
  /** Called before the program can run. */
  onStart?(): void;
}

/** Returns a job that has no host yet. @param address allocates an IP address for it, unless it gets the lane's */
export function newJob(
  { table, newToken, clock, self, settings }: Deps,
  { deputy, spec: requested, used, hostNetwork, options, isCapture, usedMs = 0, usage = NO_USAGE }: StartRequest,
  address: () => string,
  lane?: Pick<Lane, 'id' | 'address'>,
): Job {
  const network = hostNetwork ? 'host' : { address: lane?.address ?? address() };
  const pinned = pinnedObstacles({ ...requested, network }, options.nomig, used);
  // A host can write the script whose text pins a job, so a pin must not give a confined job all files.
  const stays = requested.user.grant === undefined && staysHome(pinned, options.where);
  const spec: JobSpec = {
    ...requested,
    network,
    orphanMs: Math.max(settings().orphanTtlMs, options.lostTtlMs),
    stays,
    // The copies of a captured tree need the PIDs of its originals.
    ...(stays && isCapture !== true && { hasHomePids: true }),
  };
  let id = lane?.id ?? newToken().slice(0, 8);
  while (table.get(id) !== undefined) id = newToken().slice(0, 8);
  const origin = isCapture === true ? 'capture' : options.resumes === undefined ? 'new' : 'checkpoint';
  const noHost = { host: self, local: true, generation: 0, lastGeneration: 0, token: '', cpuFlags: [] };
  const history = { startedAt: clock.wall(), moves: 0, usedMs, usage, staleCopies: [], signals: [] };
  return { id, deputy, spec, options, pinned, state: { name: 'unplaced', origin }, ...noHost, ...history };
}
