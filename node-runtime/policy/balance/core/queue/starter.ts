// Chooses the member on which a new job starts.
import type { Handle } from '../../../../common/model/member/load-message.ts';
import type { LoadProber } from '../load-prober.ts';
import type { BalanceContext } from '../balance-context.ts';
import { bestCpus } from '../load/cpu-tiers.ts';
import type { Grant } from '../grants.ts';
import { lastSlowness, type CpuDemand } from '../load/slowness.ts';
import { bestKnown } from '../targets.ts';

/** A job that is about to start. */
export interface NewJob {
  /** The expected CPU use; 100 is one CPU. */
  readonly weight: number;
  readonly memoryMB: number;
  readonly mayBeOn: ((member: Handle) => boolean) | undefined;
}

/** Where a job starts: at home (`seq` is undefined), or on a member that holds reservation `seq` for it. */
export interface StartPlace {
  readonly member: Handle;
  readonly seq: number | undefined;
  /** Home is only the fallback: no member was asked, or none granted capacity in time. */
  readonly unsure?: true;
}

/** A job that waits for the replies to its request. */
interface Undecided {
  readonly weight: number;
  /** The demand at home with this job and all earlier undecided ones, or undefined if it cannot run at home. */
  readonly here: CpuDemand | undefined;
  /** By member: the work of earlier jobs that was counted there but has since been placed elsewhere. */
  readonly gone: Map<Handle, number>;
}

/**
 * Places each new job where it is slowed down least. Placement costs no migration, so it does most of the balancing;
 * migrations correct what it could not foresee.
 */
export class Starter {
  readonly #context: BalanceContext;
  readonly #prober: LoadProber;
  /** The jobs that wait for replies, oldest first. */
  readonly #undecided: Undecided[] = [];

  constructor(context: BalanceContext, prober: LoadProber) {
    this.#context = context;
    this.#prober = prober;
  }

  /** Chooses a member and calls `done` within the timeout of one round. */
  place(job: NewJob, done: (place: StartPlace) => void): void {
    const { settings, host, self, isHeld } = this.#context;
    const own = this.#context.promised();
    const here = { ...own, work: this.#undecided.reduce((work, { weight }) => work + weight, own.work + job.weight) };
    const best = bestKnown(this.#context, here, job, settings.askBest, job.mayBeOn);
    const random = host.randomMember();
    const others = random === undefined || job.mayBeOn?.(random) === false ? [] : [random];
    const fits = !isHeld && host.freeMB() - settings.spareMB >= job.memoryMB && job.mayBeOn?.(self) !== false;
    if (fits && best.length === 0 && here.work <= 100 * bestCpus(here)) return done({ member: self, seq: undefined });
    const question = { reason: 'start' as const, jobs: 1, weight: job.weight, memoryMB: job.memoryMB, mean: 0 };
    const pending: Undecided = { weight: job.weight, here: fits ? here : undefined, gone: new Map() };
    if (this.#prober.ask(best, others, question, (grants) => done(this.#decide(pending, grants))))
      this.#undecided.push(pending);
    else done({ member: self, seq: undefined, unsure: true });
  }

  #decide(job: Undecided, grants: readonly Grant[]): StartPlace {
    const { settings, self, view } = this.#context;
    const slow = (member: Handle, demand: CpuDemand, more: number) =>
      lastSlowness(demand, more - (job.gone.get(member) ?? 0));
    const slowAt = ({ member, there }: Grant) => slow(member, there, job.weight) * this.#context.linkPenalty(member);
    const hereSlow = job.here === undefined ? Number.POSITIVE_INFINITY : slow(self, job.here, 0);
    const [first] = grants.toSorted((a, b) => slowAt(a) - slowAt(b));
    const taken = first !== undefined && slowAt(first) * settings.minGain <= hereSlow ? first : undefined;
    const unused = grants.filter((grant) => grant !== taken);
    for (const grant of unused) this.#prober.release(grant.member, grant.seq, grant.jobs);
    this.#decided(job, [...unused.map(({ member }) => member), ...(taken === undefined ? [] : [self])]);
    if (taken === undefined) return { member: self, seq: undefined, ...(first === undefined ? { unsure: true } : {}) };
    view.addWork(taken.member, job.weight);
    return { member: taken.member, seq: taken.seq };
  }

  /**
   * Corrects the figures of later jobs, which counted this job at home and on every member that reserved for it.
   * @param left those of these members on which the job does not start
   */
  #decided(job: Undecided, left: readonly Handle[]): void {
    const index = this.#undecided.indexOf(job);
    this.#undecided.splice(index, 1);
    for (const { gone } of this.#undecided.slice(index))
      for (const member of left) gone.set(member, (gone.get(member) ?? 0) + job.weight);
  }
}
