import type { Handle } from '../../model/load-message.ts';
import type { LoadProber } from './load-prober.ts';
import type { BalanceContext } from './balance-context.ts';
import type { Grant } from './grants.ts';
import { slowness, type CpuDemand } from './slowness.ts';
import { bestKnown } from './targets.ts';

/** A job that is about to start. */
export interface NewJob {
  /** CPU it is expected to use, 100 = one CPU. */
  readonly weight: number;
  readonly memoryMB: number;
  readonly mayBeOn: ((member: Handle) => boolean) | undefined;
}

/** Where a job starts: at home (`seq` undefined), or on a member that holds room for it under `seq`. */
export interface StartPlace {
  readonly member: Handle;
  readonly seq: number | undefined;
  /** Home for want of anything better known: nobody was asked, or nobody had room or answered. */
  readonly unsure?: true;
}

/** A job for which members were asked. */
interface Undecided {
  readonly weight: number;
  /** Home with it and all that asked before it; undefined: it does not fit there. */
  readonly here: CpuDemand | undefined;
  /** Work of those before it that was counted at a member, and has gone to another since. */
  readonly gone: Map<Handle, number>;
}

/**
 * Placement at start: the least load ÷ speed among what is known and what answers. It costs no move, so it is what balances most;
 * moves repair what it could not know.
 */
export class Starter {
  readonly #context: BalanceContext;
  readonly #asker: LoadProber;
  /** Jobs that wait for answers, the oldest first. */
  readonly #undecided: Undecided[] = [];

  constructor(context: BalanceContext, asker: LoadProber) {
    this.#context = context;
    this.#asker = asker;
  }

  /** Finds a place and calls `done`, within the time of one round. */
  place(job: NewJob, done: (place: StartPlace) => void): void {
    const { settings, host, self } = this.#context;
    const own = this.#context.promised();
    const here = { ...own, work: this.#undecided.reduce((work, { weight }) => work + weight, own.work + job.weight) };
    const best = bestKnown(this.#context, here, job, settings.askBest, job.mayBeOn);
    const random = host.randomMember();
    const others = random === undefined || job.mayBeOn?.(random) === false ? [] : [random];
    const fits = host.freeMB() - settings.spareMB >= job.memoryMB && job.mayBeOn?.(self) !== false;
    if (fits && best.length === 0 && here.work <= 100 * here.cpus) return done({ member: self, seq: undefined });
    const question = { reason: 'start' as const, jobs: 1, weight: job.weight, memoryMB: job.memoryMB, mean: 0 };
    const one: Undecided = { weight: job.weight, here: fits ? here : undefined, gone: new Map() };
    if (this.#asker.ask(best, others, question, (grants) => done(this.#decide(one, grants)))) this.#undecided.push(one);
    else done({ member: self, seq: undefined, unsure: true });
  }

  #decide(job: Undecided, grants: readonly Grant[]): StartPlace {
    const { settings, self, view } = this.#context;
    const slow = (member: Handle, { work, cpus, speed }: CpuDemand, more: number) =>
      slowness(work + more - (job.gone.get(member) ?? 0), cpus, speed);
    const slowAt = ({ member, there }: Grant) => slow(member, there, job.weight);
    const hereSlow = job.here === undefined ? Number.POSITIVE_INFINITY : slow(self, job.here, 0);
    const [first] = grants.toSorted((a, b) => slowAt(a) - slowAt(b));
    const taken = first !== undefined && slowAt(first) * settings.minGain <= hereSlow ? first : undefined;
    const unused = grants.filter((grant) => grant !== taken);
    for (const grant of unused) this.#asker.giveBack(grant.member, grant.seq, grant.jobs);
    this.#decided(job, [...unused.map(({ member }) => member), ...(taken === undefined ? [] : [self])]);
    if (taken === undefined) return { member: self, seq: undefined, ...(first === undefined ? { unsure: true } : {}) };
    view.addWork(taken.member, job.weight);
    return { member: taken.member, seq: taken.seq };
  }

  /** Those that asked after it have it counted at home and wherever room was held for it. @param left where it does not go, of these */
  #decided(job: Undecided, left: readonly Handle[]): void {
    const index = this.#undecided.indexOf(job);
    this.#undecided.splice(index, 1);
    for (const { gone } of this.#undecided.slice(index))
      for (const member of left) gone.set(member, (gone.get(member) ?? 0) + job.weight);
  }
}
