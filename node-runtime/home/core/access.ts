// Derives each member's access to home's files from the job table, and applies it to the kernel.
// See "Fencing" in docs/migration-protocol.md.
import { KeyedSerialQueue } from '../../base/serial-queue.ts';
import type { GrantedAccess, HomeKernel } from '../../model/guest-ops.ts';
import type { JobUser } from '../../model/job-spec.ts';
import type { Job } from '../../job/core/job.ts';

/** A member's access to home's files as one user. */
export type AccessState = 'granted' | 'held' | 'fenced' | 'revoked';

export interface AccessDeps {
  readonly self: string;
  readonly kernel: Pick<HomeKernel, 'grant' | 'hold' | 'fence' | 'revoke'>;
  jobs(): readonly Job[];
  /** The member on which the job waits for a stale copy to be removed (the `clear` step). */
  waitsFor(job: Job): string | undefined;
  answers(member: string): boolean;
}

/** Exports are per set of credentials, so the same uid with other groups counts as another user. */
function identityOf({ uid, gid, groups }: JobUser): string {
  return [uid, gid, ...groups.toSorted((a, b) => a - b)].join(' ');
}

/**
 * Access is `granted` where a job of the user is or is about to be, and `fenced` where only stale copies remain. If a
 * silent member has both, and a stale copy may be running, access is `held`: all writes block, but the live job loses
 * nothing. A member that answers stays granted, because it kills the copy, which may need home's files to exit.
 */
function requiredAccess({ self, jobs, waitsFor, answers }: AccessDeps, member: string, user: JobUser): AccessState {
  const identity = identityOf(user);
  const userJobs = jobs().filter((job) => identityOf(job.spec.user) === identity);
  const hasLiveJob = userJobs.some(
    (job) => job.end === undefined && waitsFor(job) !== member && usesExports(self, job, member),
  );
  const stale = userJobs.flatMap((job) => job.owed).filter((copy) => copy.member === member);
  if (hasLiveJob) return !answers(member) && stale.some(({ runs }) => runs) ? 'held' : 'granted';
  return stale.length > 0 ? 'fenced' : 'revoked';
}

function usesExports(self: string, job: Job, member: string): boolean {
  const hosted = job.host === member && !(member === self && job.local);
  return hosted || job.move?.to === member;
}

/** Keeps home's kernel consistent with the job table. Changes for one member and user are serialised. */
export class Access {
  readonly #deps: AccessDeps;
  readonly #queues = new KeyedSerialQueue();
  readonly #applied = new Map<string, AccessState>();

  constructor(deps: AccessDeps) {
    this.#deps = deps;
  }

  wanted(member: string, user: JobUser): AccessState {
    return requiredAccess(this.#deps, member, user);
  }

  /** Applies the state that the job table now requires for this member and user. */
  settle(member: string, user: JobUser): Promise<void> {
    return this.#serialised(member, user, async () => {
      const { kernel } = this.#deps;
      const wanted = this.wanted(member, user);
      const key = keyOf(member, user);
      if (this.#applied.get(key) === wanted) return;
      this.#applied.delete(key);
      if (wanted === 'granted') await kernel.grant(member, user);
      else if (wanted === 'held') await kernel.hold(member, user);
      else if (wanted === 'fenced') await kernel.fence(member, user);
      else await kernel.revoke(member, user);
      this.#applied.set(key, wanted);
    });
  }

  /** Grants access to a member that is about to receive a job, and returns how it mounts home's files. */
  open(member: string, user: JobUser): Promise<GrantedAccess> {
    return this.#serialised(member, user, async () => {
      this.#applied.delete(keyOf(member, user));
      const access = await this.#deps.kernel.grant(member, user);
      this.#applied.set(keyOf(member, user), 'granted');
      return access;
    });
  }

  /**
   * Handles a guest that is not in the journal. Access is revoked if the guest is `gone`. Otherwise it is fenced, so
   * that tasks blocked in writes get Estale and can exit. Does nothing if the user has jobs on that member.
   */
  async stray(member: string, user: JobUser, gone: boolean): Promise<void> {
    await this.#serialised(member, user, async () => {
      if (this.wanted(member, user) !== 'revoked') return;
      this.#applied.delete(keyOf(member, user));
      await (gone ? this.#deps.kernel.revoke(member, user) : this.#deps.kernel.fence(member, user));
    });
  }

  #serialised<T>(member: string, user: JobUser, action: () => Promise<T>): Promise<T> {
    return this.#queues.run(keyOf(member, user), action);
  }
}

function keyOf(member: string, user: JobUser): string {
  return `${identityOf(user)} ${member}`;
}
