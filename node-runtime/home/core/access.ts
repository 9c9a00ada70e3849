import { KeyedSerialQueue } from '../../base/serial-queue.ts';
import type { GrantedAccess, HomeKernel } from '../../model/guest-ops.ts';
import type { JobUser } from '../../model/job-spec.ts';
import type { Job } from '../../job/core/job.ts';

/** What a member may do at home as one user. */
export type AccessState = 'granted' | 'held' | 'fenced' | 'revoked';

/** What Access needs. */
export interface AccessDeps {
  readonly self: string;
  readonly kernel: Pick<HomeKernel, 'grant' | 'hold' | 'fence' | 'revoke'>;
  jobs(): readonly Job[];
  /** The member to which a job goes as soon as a copy that must not be is gone there. */
  waitsFor(job: Job): string | undefined;
  /** Does this member answer? */
  answers(member: string): boolean;
}

/** Home's kernel knows a user with other groups as another one. */
function identityOf({ uid, gid, groups }: JobUser): string {
  return [uid, gid, ...groups.toSorted((a, b) => a - b)].join(' ');
}

/**
 * Follows from where jobs are (f7 §4): granted where one of the user's jobs is or is about to be; fenced where only a copy
 * is left that must not live; and where both are there, and that copy may be running on a member that is silent, held: nobody writes
 * until it is dead, and nobody loses anything. One that answers kills it, and what is being killed may need home's files for that.
 */
function accessWanted({ self, jobs, waitsFor, answers }: AccessDeps, member: string, user: JobUser): AccessState {
  const identity = identityOf(user);
  const own = jobs().filter((job) => identityOf(job.spec.user) === identity);
  const living = own.some((job) => job.end === undefined && waitsFor(job) !== member && usesExports(self, job, member));
  const owed = own.flatMap((job) => job.owed).filter((one) => one.member === member);
  if (living) return !answers(member) && owed.some(({ runs }) => runs) ? 'held' : 'granted';
  return owed.length > 0 ? 'fenced' : 'revoked';
}

function usesExports(self: string, job: Job, member: string): boolean {
  const hosted = job.host === member && !(member === self && job.local);
  return hosted || job.move?.to === member;
}

/** Keeps home's kernel in step with the table of jobs, one change of a pair at a time. */
export class Access {
  readonly #deps: AccessDeps;
  readonly #queues = new KeyedSerialQueue();
  readonly #applied = new Map<string, AccessState>();

  constructor(deps: AccessDeps) {
    this.#deps = deps;
  }

  wanted(member: string, user: JobUser): AccessState {
    return accessWanted(this.#deps, member, user);
  }

  /** Brings the pair to what the table wants now. */
  settle(member: string, user: JobUser): Promise<void> {
    return this.#inTurn(member, user, async () => {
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

  /** As {@link settle}, for a member that is about to get a job: how it reaches home's files. */
  open(member: string, user: JobUser): Promise<GrantedAccess> {
    return this.#inTurn(member, user, async () => {
      this.#applied.delete(keyOf(member, user));
      const access = await this.#deps.kernel.grant(member, user);
      this.#applied.set(keyOf(member, user), 'granted');
      return access;
    });
  }

  /**
   * A copy nobody knew is gone, or cannot be killed: then its tasks hang in writes that are refused, and end when their
   * handles are stale (f7 §4). Nothing where the user has jobs on that member.
   */
  async stray(member: string, user: JobUser, gone: boolean): Promise<void> {
    await this.#inTurn(member, user, async () => {
      if (this.wanted(member, user) !== 'revoked') return;
      this.#applied.delete(keyOf(member, user));
      await (gone ? this.#deps.kernel.revoke(member, user) : this.#deps.kernel.fence(member, user));
    });
  }

  #inTurn<T>(member: string, user: JobUser, action: () => Promise<T>): Promise<T> {
    return this.#queues.run(keyOf(member, user), action);
  }
}

function keyOf(member: string, user: JobUser): string {
  return `${identityOf(user)} ${member}`;
}
