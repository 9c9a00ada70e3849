// Collects the statistics of a simulation run.
import { BALANCE } from '../core/settings.ts';
import { type CpuDemand, hasOneTooMany, slowness } from '../core/load/slowness.ts';
import { isDynamic, type Scenario } from './scenario.ts';
import type { SimJob } from './sim-job.ts';
import type { SimMember } from './sim-member.ts';

/** The interval at which the simulated cluster is sampled. */
export const POLL_INTERVAL_MS = 100;
/** The cluster is balanced if every member is within this many jobs of its ideal share. */
const WITHIN = 1;

/** Counters and maxima that are updated while the simulation runs. */
export class Measures {
  moves = 0;
  maxHops = 0;
  /** The highest number of migrations of one job within a minute. */
  maxMovesPerMinute = 0;
  slowestMoveS = 0;
  finished = 0;
  lost = 0;
  /** When the latest job ended (s). */
  lastEndS = 0;
  /** Since when the cluster has been balanced (s), or undefined if it is not. */
  balancedSinceS: number | undefined;
  /** The longest time that it was unbalanced (s). */
  unbalancedS = 0;
  #unbalancedSinceS: number | undefined;
  /** The longest time (s) that a member was idle while another had a surplus job that would run faster on it. */
  idleS = 0;
  /** The sum over all samples of the highest load divided by the ideal load. */
  #imbalances = 0;
  #samples = 0;
  /** The sum over all finished jobs of their wait and run time divided by their time alone on a reference CPU. */
  #slowdowns = 0;
  readonly #idleSince: Float64Array;
  readonly #recent = new Map<SimJob, number[]>();

  constructor(members: number) {
    this.#idleSince = new Float64Array(members).fill(Number.NaN);
  }

  moved(job: SimJob, now: number, seconds: number): void {
    this.moves++;
    this.maxHops = Math.max(this.maxHops, job.moves);
    this.slowestMoveS = Math.max(this.slowestMoveS, seconds);
    const recent = (this.#recent.get(job) ?? []).filter((at) => now - at < 60_000);
    recent.push(now);
    this.#recent.set(job, recent);
    this.maxMovesPerMinute = Math.max(this.maxMovesPerMinute, recent.length);
  }

  ended(job: SimJob, now: number): void {
    this.finished++;
    this.lastEndS = now / 1000;
    this.#recent.delete(job);
    this.#slowdowns += (now - job.submittedMs) / 1000 / job.wholeS;
  }

  get slowdown(): number {
    return this.finished === 0 ? 0 : this.#slowdowns / this.finished;
  }

  get imbalance(): number {
    return this.#samples === 0 ? 1 : this.#imbalances / this.#samples;
  }

  /** Takes one sample. Members that lie or are leaving do not count towards the balance. */
  sample(members: readonly SimMember[], now: number): void {
    let jobs = 0;
    let capacities = 0;
    let slowest = 0;
    for (const member of members) {
      if (!counts(member)) continue;
      jobs += member.cpu.work / 100;
      capacities += (member.kind.cpus * member.kind.speed) / 10_000;
      if (hasOneTooMany({ work: member.cpu.work, cpus: member.kind.cpus }, 100))
        slowest = Math.max(slowest, slowness(demandOf(member, member.cpu.work)));
    }
    const ideal = jobs / Math.max(1e-9, capacities);
    let balanced = true;
    let maxCrowd = 0;
    for (const member of members) {
      this.#trackIdle(member, slowest, now);
      if (!counts(member)) continue;
      const idealJobs = (ideal * member.kind.cpus * member.kind.speed) / 10_000;
      if (Math.abs(member.cpu.work / 100 - idealJobs) > WITHIN + 1e-6) balanced = false;
      maxCrowd = Math.max(maxCrowd, member.crowd());
    }
    this.#noteBalance(balanced, now / 1000);
    if (jobs === 0) return;
    this.#imbalances += maxCrowd / ideal;
    this.#samples++;
  }

  #noteBalance(balanced: boolean, nowS: number): void {
    if (balanced) {
      this.balancedSinceS ??= nowS;
      this.#unbalancedSinceS = undefined;
    } else {
      this.balancedSinceS = undefined;
      this.#unbalancedSinceS ??= nowS;
      this.unbalancedS = Math.max(this.unbalancedS, nowS - this.#unbalancedSinceS);
    }
  }

  /** @param slowest the highest slowness among overloaded members; a PC too slow to improve on it may stay idle */
  #trackIdle(member: SimMember, slowest: number, now: number): void {
    const since = this.#idleSince[member.handle] as number;
    const { minGain } = BALANCE;
    const gains = minGain * slowness(demandOf(member, 100)) <= slowest;
    if (!counts(member) || !gains || member.cpu.jobs.length > 0) this.#idleSince[member.handle] = Number.NaN;
    else if (Number.isNaN(since)) this.#idleSince[member.handle] = now;
    else this.idleS = Math.max(this.idleS, (now - since) / 1000);
  }
}

function demandOf({ kind }: SimMember, work: number): CpuDemand {
  return { work, cpus: kind.cpus, speed: kind.speed, layout: kind.layout };
}

function counts(member: SimMember): boolean {
  return member.on && !member.leaving && !member.starves;
}

/**
 * Returns the minimum number of migrations that balance the cluster: the jobs on each member above its share, rounded
 * up. Returns undefined for a scenario in which jobs or members come and go.
 */
export function minMoves(scenario: Scenario): number | undefined {
  if (isDynamic(scenario)) return undefined;
  const kinds = scenario.members.flatMap((group) => Array.from({ length: group.count }, () => group));
  const capacities = kinds.map(({ cpus, speed }) => (cpus * speed) / 10_000);
  const all = capacities.reduce((sum, value) => sum + value, 0);
  const jobs = scenario.jobs.reduce((sum, group) => sum + group.count, 0);
  const at = new Map<number, number>();
  for (const group of scenario.jobs)
    if (group.home !== 'any' && !group.placed) at.set(group.home, (at.get(group.home) ?? 0) + group.count);
  let minimum = 0;
  for (const [member, count] of at)
    minimum += Math.max(0, count - Math.ceil((jobs * (capacities[member - 1] ?? 0)) / all - 1e-9));
  return minimum;
}
