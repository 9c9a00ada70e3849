// Derives each member's access to home's files from the job table, and applies it to the kernel.
// See "Fencing" in docs/internals/migration.md.
import { KeyedSerialQueue } from '../../../../common/base/serial-queue.ts';
import type { GrantedAccess, HomeKernel } from '../../../../common/model/job/guest-ops.ts';
import { type HomeMount, type JobSpec, type JobUser, userKey } from '../../../../common/model/job/job-spec.ts';
import { clearingOn, comingCopies, type Job } from '../../../job/core/job.ts';
import { type Lease, Linger, type LingerDeps } from './linger.ts';
import { hasEnded } from '../../../job/core/job-state.ts';
import type { Ended, JobHook } from '../hooks.ts';

/** A member's access to home's files as one user. */
type AccessState = 'granted' | 'held' | 'resting' | 'fenced';

export interface AccessDeps extends LingerDeps {
  readonly self: string;
  readonly kernel: Pick<HomeKernel, 'grant' | 'grants' | 'hold' | 'rest' | 'fence'>;
  jobs(): readonly Job[];
  answers(member: string): boolean;
  /** Called when the member's access is about to be held or to end. */
  onWithdrawn(member: string, user: JobUser): void;
  /** Receives the failures of changes that no caller waits for. */
  readonly onError: (error: unknown) => void;
}

const RETRY_DELAY_MS = 5000;

/**
 * Access is `granted` where a job of the user is or is about to be, and `fenced` elsewhere. If a silent member
 * also has a stale copy that may be running, access is `held`: all writes block, but the live job loses
 * nothing. A member that answers stays granted, because it kills the copy, which may need home's files to exit.
 * `isIdle` means that nothing there has to be stopped, so the member may keep its access for a while.
 */
function requiredAccess(
  { self, jobs, answers }: AccessDeps,
  member: string,
  user: JobUser,
): { readonly state: AccessState; readonly isIdle: boolean } {
  const key = userKey(member, user);
  const isThere = (job: Job) => usesServer(self, job, member) || job.staleCopies.length > 0;
  const userJobs = jobs().filter((job) => isThere(job) && userKey(member, job.spec.user) === key);
  const hasLiveJob = userJobs.some(
    (job) =>
      !hasEnded(job) && (clearingOn(job) !== member || job.trial?.to === member) && usesServer(self, job, member),
  );
  const stale = userJobs.flatMap((job) => job.staleCopies).filter((copy) => copy.member === member);
  if (hasLiveJob)
    return { state: !answers(member) && stale.some(({ runs }) => runs) ? 'held' : 'granted', isIdle: false };
  return { state: 'fenced', isIdle: stale.every(({ exited }) => exited === true && answers(member)) };
}

function usesServer(self: string, job: Job, member: string): boolean {
  const hosted = job.host === member && !(member === self && job.local);
  return hosted || comingCopies(job).some(({ to }) => to === member);
}

/** Keeps home's kernel consistent with the job table. Changes for one member and user are serialised. */
export class Access implements JobHook {
  readonly #deps: AccessDeps;
  readonly #queues = new KeyedSerialQueue();
  readonly #applied = new Map<string, AccessState>();
  readonly #leases = new Map<string, Lease>();
  readonly #linger: Linger;

  constructor(deps: AccessDeps) {
    this.#deps = deps;
    this.#linger = new Linger(deps, (lease) => this.#withdraw(lease));
  }

  /** Withdraws the access that lingered when the previous agent ended. */
  async recover(): Promise<void> {
    const grants = await this.#deps.kernel.grants();
    const unused = grants.filter(({ member, user }) => requiredAccess(this.#deps, member, user).state === 'fenced');
    for (const { member, user } of grants) this.#leaseOf(member, user);
    await Promise.all(unused.map((grant) => this.#withdraw(grant)));
  }

  /** Applies the state that the job table now requires for this member and user. */
  settle(member: string, user: JobUser): Promise<void> {
    return this.#serialised(member, user, async () => {
      const wanted = this.#wanted(member, user);
      const key = userKey(member, user);
      if (this.#applied.get(key) === wanted) return;
      this.#applied.delete(key);
      if (wanted !== 'granted') this.#deps.onWithdrawn(member, user);
      if (wanted === 'granted') await this.#grant(member, user);
      else if (wanted === 'held') await this.#deps.kernel.hold(member, user);
      else if (wanted === 'resting') await this.#deps.kernel.rest(member, user);
      else await this.#fence(member, user);
      this.#applied.set(key, wanted);
    });
  }

  /** Whether the kernel now refuses all writes that the member makes as this user. */
  isFenced(member: string, user: JobUser): boolean {
    const state = this.#applied.get(userKey(member, user));
    return state === 'fenced' || state === 'resting';
  }

  /** Whether only a live job keeps the member from being fenced, although it has a stale copy that may be running. */
  isHeld(member: string, user: JobUser): boolean {
    return this.#applied.get(userKey(member, user)) === 'held';
  }

  /** Grants access to a member that is about to receive a job, and returns how it mounts home's files. */
  open(member: string, { user, mounts }: Pick<JobSpec, 'user' | 'mounts'>): Promise<Omit<GrantedAccess, 'isCurrent'>> {
    return this.#serialised(member, user, async () => {
      this.#applied.delete(userKey(member, user));
      const { isCurrent: _, ...access } = await this.#grant(member, user, mounts);
      this.#applied.set(userKey(member, user), 'granted');
      return access;
    });
  }

  /**
   * Records how a job has ended. Its host keeps the user's access only after a clean end, and its cache after any end
   * that is confirmed. Call `settle` next.
   */
  ended(job: Job, { exited, isClean, target }: Ended): void {
    for (const member of [job.host, ...(target === undefined ? [] : [target])]) {
      const lease = this.#leases.get(userKey(member, job.spec.user));
      if (lease === undefined || (member !== target && !usesServer(this.#deps.self, job, member))) continue;
      lease.mayLinger = exited;
      lease.isCutShort = !isClean;
      lease.idleSince = undefined;
      // This starts the linger now, so that a slow answer to `discard` does not prolong it.
      if (isClean) this.#wanted(member, job.spec.user);
    }
  }

  /** Ends the access that lingers after a job whose end may already have been recorded as clean. */
  async signalled(job: Job): Promise<void> {
    const lease = this.#leases.get(userKey(job.host, job.spec.user));
    if (lease !== undefined && usesServer(this.#deps.self, job, job.host)) lease.isCutShort = true;
    // While the job has a copy, its removal does the rest.
    if (job.staleCopies.length === 0) await this.#withdraw({ member: job.host, user: job.spec.user });
  }

  /** Withdraws all access that only lingers. */
  async endLingers(): Promise<void> {
    const leases = [...this.#leases.values()];
    for (const lease of leases) lease.mayLinger = false;
    await Promise.all(leases.map(({ member, user }) => this.settle(member, user)));
  }

  /** Settles, and retries in the background after a failure: no job is left whose removal would do that. */
  async #withdraw(lease: Pick<Lease, 'member' | 'user'>): Promise<void> {
    const { clock, stop, onError } = this.#deps;
    await this.settle(lease.member, lease.user).catch((error: unknown) => {
      if (stop.aborted) return;
      onError(error);
      clock.after(RETRY_DELAY_MS, () => void this.#withdraw(lease));
    });
  }

  /** A linger only keeps access that is granted. It never reopens any. */
  #wanted(member: string, user: JobUser): AccessState {
    const { state, isIdle } = requiredAccess(this.#deps, member, user);
    const key = userKey(member, user);
    const lease = this.#leases.get(key);
    if (lease === undefined) return state;
    if (!isIdle) lease.idleSince = undefined;
    const applied = this.#applied.get(key);
    if (!isIdle || (applied !== 'granted' && applied !== 'resting')) return state;
    const kept = this.#linger.stateOf(lease);
    return kept === 'granted' ? applied : kept;
  }

  async #grant(member: string, user: JobUser, mounts?: readonly HomeMount[]): Promise<GrantedAccess> {
    const lease = Object.assign(this.#leaseOf(member, user), {
      mayLinger: true,
      isCutShort: false,
      idleSince: undefined,
    });
    return (lease.access = await this.#deps.kernel.grant(member, user, mounts));
  }

  async #fence(member: string, user: JobUser): Promise<void> {
    await this.#deps.kernel.fence(member, user);
    this.#leases.delete(userKey(member, user));
  }

  #leaseOf(member: string, user: JobUser): Lease {
    const key = userKey(member, user);
    const lease = this.#leases.get(key) ?? { member, user, mayLinger: false, idleSince: undefined };
    this.#leases.set(key, lease);
    return lease;
  }

  #serialised<T>(member: string, user: JobUser, action: () => Promise<T>): Promise<T> {
    return this.#queues.run(userKey(member, user), action);
  }
}
