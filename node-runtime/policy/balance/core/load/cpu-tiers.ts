// The model of a member whose CPUs are not alike. Linux fills performance cores first, then efficiency cores, and then
// the second threads of the cores. All speeds here are multiples of the member's speed.
import type { CoreLayout } from '../../../../common/model/cpu/speed.ts';

/** A member's CPUs. */
export interface Cpus {
  readonly cpus: number;
  /** Undefined if they are all alike. */
  readonly layout?: CoreLayout | undefined;
}

/** CPUs that are equally good for a job. */
export interface CpuTier {
  /** The number of CPUs in this tier and all better ones. */
  readonly upTo: number;
  /** What a job on one of them adds to the member's throughput. */
  readonly gain: number;
  /** The speed of that job, less half of what it takes from the job on the same core. */
  readonly worth: number;
}

/** The calibration's small kernels share a core better than real programs do, which also compete for its caches. */
const MAX_THREAD_WORTH = 2 / 3;
const MIN_THREAD_WORTH = 1 / 4;

/** Returns the tiers in the order in which jobs fill them. */
export function tiersOf({ cpus, layout }: Cpus): CpuTier[] {
  if (layout === undefined) return [{ upTo: cpus, gain: 1, worth: 1 }];
  const { cores, fastCores } = layout;
  const [fast, slow] = [layout.fastPercent / 100, layout.slowPercent / 100];
  const tiers = [{ upTo: fastCores, gain: fast, worth: fast }];
  if (cores > fastCores) tiers.push({ upTo: cores, gain: slow, worth: slow });
  if (cpus <= cores) return tiers;
  // With all CPUs busy, the throughput is `cpus` by the definition of the member's speed.
  const gain = Math.max(0, (cpus - fast * fastCores - slow * (cores - fastCores)) / (cpus - cores));
  const beside = (fast + gain) / 2;
  const worth = Math.max(MIN_THREAD_WORTH * fast, beside - (fast - beside) / 2);
  return [...tiers, { upTo: cpus, gain, worth: Math.min(worth, MAX_THREAD_WORTH * fast, slow) }];
}

/** Returns the mean speed of this many busy CPUs, which may be a fraction. */
export function meanSpeed(member: Cpus, busy: number): number {
  if (member.layout === undefined || busy >= member.cpus) return 1;
  const used = Math.max(1, busy);
  let [throughput, from] = [0, 0];
  for (const { upTo, gain } of tiersOf(member)) {
    throughput += gain * Math.max(0, Math.min(used, upTo) - from);
    from = upTo;
  }
  return throughput / used;
}

/** Returns the worth of the last of this many busy CPUs. Up to half a CPU of other demand does not count. */
export function lastWorth(member: Cpus, busy: number): number {
  if (member.layout === undefined) return 1;
  const tiers = tiersOf(member);
  return (tiers.find(({ upTo }) => busy <= upTo + 0.5) ?? tiers.at(-1))?.worth ?? 1;
}

/** Returns the number of CPUs in the best tier. */
export function bestCpus({ cpus, layout }: Cpus): number {
  return layout?.fastCores ?? cpus;
}
