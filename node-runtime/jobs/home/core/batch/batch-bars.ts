// Keeps the jobs of a batch from the kinds of CPU on which one of them was held. They all run the same command.
import { messageOf } from '../../../../common/base/errors.ts';
import type { CpuBar, Job, JobOptions } from '../../../job/core/job.ts';
import { hasEnded } from '../../../job/core/job-state.ts';
import { type Cpu, cpuKind } from '../../../../common/model/cpu/cpu-rules.ts';
import type { Uses } from '../home-parts.ts';
import type { JobHook } from '../hooks.ts';

type Deps = Uses<'table' | 'event'>;
type Member = Cpu & { readonly self: boolean };

/** What the other parts of a home do for {@link BatchBars}. */
export interface BatchJobs {
  /** The jobs that have left the queue and may not be in the table yet. */
  pending(): Iterable<Job>;
  /** Stores a changed job, and informs the balancer of its host. */
  announce(job: Job): Promise<void>;
}

const NO_BARS: readonly CpuBar[] = [];

/**
 * Copies the `barredCpus` of a job to the `batchBars` of every job of its batch, also of later ones. The journal thus
 * has them after a restart of the agent. A batch is forgotten with the last of its ended jobs.
 */
export class BatchBars implements JobHook {
  readonly #home: Deps;
  readonly #jobs: BatchJobs;
  readonly #bars = new Map<string, readonly CpuBar[]>();

  constructor(home: Deps, jobs: BatchJobs) {
    this.#home = home;
    this.#jobs = jobs;
    for (const job of this.#knownJobs()) this.#add(job.options, [...(job.batchBars ?? []), ...(job.barredCpus ?? [])]);
  }

  /** The bars of the batch of a job or a queued request. The same array is returned until one is added. */
  of({ batch }: JobOptions): readonly CpuBar[] {
    return (batch === undefined ? undefined : this.#bars.get(batch)) ?? NO_BARS;
  }

  admit(job: Job): void {
    const bars = this.of(job.options);
    if (bars.length > 0) job.batchBars = bars;
  }

  reported(job: Job): void {
    this.#learnFrom(job);
  }

  ended(job: Job): void {
    this.#learnFrom(job);
  }

  /** Forgets the batches of which no job is known any more. */
  round(): void {
    if (this.#bars.size === 0) return;
    const known = new Set(this.#knownJobs().map(({ options }) => options.batch));
    for (const batch of this.#bars.keys()) if (!known.has(batch)) this.#bars.delete(batch);
  }

  #learnFrom(held: Job): void {
    if (held.barredCpus === undefined || !this.#add(held.options, held.barredCpus)) return;
    const { table, event } = this.#home;
    for (const job of new Set([...table.live(), ...this.#jobs.pending()])) {
      if (job.options.batch !== held.options.batch || hasEnded(job)) continue;
      job.batchBars = this.of(job.options);
      if (table.get(job.id) === job)
        this.#jobs.announce(job).catch((error: unknown) => event('job.trouble', messageOf(error)));
    }
  }

  /** Returns whether the batch has a new bar. */
  #add(options: JobOptions, bars: readonly CpuBar[]): boolean {
    if (options.batch === undefined) return false;
    const before = this.of(options);
    for (const bar of bars) {
      const known = this.of(options);
      if (!known.some(({ kind }) => kind === bar.kind)) this.#bars.set(options.batch, [...known, bar]);
    }
    return this.of(options) !== before;
  }

  #knownJobs(): Job[] {
    return [...this.#home.table.ended(), ...this.#home.table.all()];
  }
}

/** The queue asks about each waiting job and member in every round, and `cpuKind` is too slow for that. */
const kinds = new WeakMap<Cpu['cpuFlags'], { readonly xsave: Cpu['xsave']; readonly kind: string }>();

function kindOf(member: Cpu): string {
  const known = kinds.get(member.cpuFlags);
  if (known?.xsave === member.xsave) return known.kind;
  const kind = cpuKind(member);
  kinds.set(member.cpuFlags, { xsave: member.xsave, kind });
  return kind;
}

/** The bar that applies to the member, if any. None applies to home. */
export function barOn(member: Member, bars: readonly CpuBar[] = NO_BARS): CpuBar | undefined {
  return member.self ? undefined : bars.find(({ kind }) => kind === kindOf(member));
}

/** Leaves out the members that the job's batch avoids, unless no other is left. */
export function withoutBarred<T extends Member>(members: readonly T[], { batchBars }: Job): readonly T[] {
  const others = members.filter((member) => barOn(member, batchBars) === undefined);
  return others.length > 0 ? others : members;
}

/** Returns a test for the members that a queued job avoids. It avoids none if no other `usable` member is left. */
export function avoidedInQueue(
  bars: () => readonly CpuBar[],
  usable: () => readonly Member[],
): (member: Member) => boolean {
  let checked = NO_BARS;
  let hasOther = true;
  return (member) => {
    if (barOn(member, bars()) === undefined) return false;
    if (checked !== bars()) {
      checked = bars();
      hasOther = usable().some((other) => barOn(other, checked) === undefined);
    }
    return hasOther;
  };
}
