// Chooses the cores to measure and converts their measured rates into the speed of the machine.
import {
  type CoreLayout,
  type CoreRates,
  MAX_CORE_PERCENT,
  MIN_SPEED,
  type LogicalCpu,
  type MeasuredSpeed,
  MAX_SPEED,
  type Rates,
} from '../../../../common/model/cpu/speed.ts';
import { STANDARD_SPEED } from '../../../../common/model/cpu/speed.ts';

/**
 * The rates of the reference CPU ({@link STANDARD_SPEED}) in rounds per millisecond; see docs/internals/balancer.md.
 * They must never change, because members with different versions compare their speeds.
 */
export const REFERENCE: Rates = { integer: 223_000, float: 475_000 };

/** Cores whose maximum clock rates fall into the same step of this factor count as one kind. */
const CLOCK_STEP = 1.1;
/** The maximum number of core kinds measured: performance cores, efficiency cores and two more. */
const MAX_KINDS = 4;

/** A group of identical hardware cores. */
export interface CoreKind {
  /** The logical CPUs of the core that is measured. */
  readonly cpus: readonly number[];
  /** The number of logical CPUs in the whole group. */
  readonly count: number;
}

/**
 * Groups the cores by kind and drops the rarest kinds beyond the limit. The last core of each kind is measured,
 * because the first one handles interrupts.
 */
export function kindsOfCores(cpus: readonly LogicalCpu[]): readonly CoreKind[] {
  const cores = Map.groupBy(cpus, ({ cpu, siblings }) => Math.min(cpu, ...siblings));
  const kinds = Map.groupBy(cores.values(), (core) => `${core.length} ${clockStep(core)}`);
  return [...kinds.values()]
    .map((group) => ({
      cpus: (group.at(-1) ?? []).map(({ cpu }) => cpu),
      count: group.reduce((sum, core) => sum + core.length, 0),
    }))
    .toSorted((a, b) => b.count - a.count)
    .slice(0, MAX_KINDS);
}

/**
 * Computes the speed of a machine from the rates of one core of each kind.
 * @param rates positive rates, in the same order as `kinds`
 */
export function measuredSpeed(kinds: readonly CoreKind[], rates: readonly CoreRates[]): MeasuredSpeed {
  const mean = (of: (core: CoreRates) => number) => {
    const sum = kinds.reduce((total, { count }, i) => total + count * of(rates[i] as CoreRates), 0);
    return clampSpeed(sum / kinds.reduce((total, { count }) => total + count, 0));
  };
  const busy = ({ alone, shared = alone }: CoreRates) => shared;
  return {
    speed: mean((core) => speedOf(busy(core))),
    integer: mean((core) => (STANDARD_SPEED * busy(core).integer) / REFERENCE.integer),
    float: mean((core) => (STANDARD_SPEED * busy(core).float) / REFERENCE.float),
    alone: mean(({ alone }) => speedOf(alone)),
  };
}

/** Cores that reach this share of the fastest one's speed are performance cores. */
const FAST_SHARE = 0.85;
/** What a second thread typically leaves to each of the two jobs on a core. */
const TYPICAL_SHARED = 0.625;

/**
 * Returns the layout of a machine's cores, or undefined if all its CPUs are alike.
 * @param rates as for {@link measuredSpeed}. Without them, all cores count as equally fast and SMT as typical.
 */
export function coreLayout(kinds: readonly CoreKind[], rates?: readonly CoreRates[]): CoreLayout | undefined {
  const groups = kinds.map(({ cpus, count }, i) => {
    const rate = rates?.[i];
    const typical = cpus.length > 1 ? TYPICAL_SHARED : 1;
    const busy = rate === undefined ? typical : speedOf(rate.shared ?? rate.alone);
    // A virtual machine can measure anything, but a sibling neither speeds a job up nor takes more than its turn.
    const alone = rate === undefined ? 1 : Math.min(cpus.length * busy, Math.max(busy, speedOf(rate.alone)));
    return { count, cores: count / cpus.length, busy, alone };
  });
  const sum = (some: typeof groups, of: (group: (typeof groups)[number]) => number) =>
    some.reduce((total, group) => total + of(group), 0);
  const coresOf = (some: typeof groups) => sum(some, ({ cores }) => cores);
  const cpus = sum(groups, ({ count }) => count);
  const speed = sum(groups, ({ count, busy }) => count * busy) / cpus;
  const percentOf = (some: typeof groups) => {
    const percent = (100 * sum(some, ({ cores, alone }) => cores * alone)) / coresOf(some) / speed;
    return Math.min(MAX_CORE_PERCENT, Math.max(1, Math.round(percent)));
  };
  const best = Math.max(...groups.map(({ alone }) => alone));
  const fast = groups.filter(({ alone }) => alone >= FAST_SHARE * best);
  const slow = groups.filter((group) => !fast.includes(group));
  if (coresOf(fast) === cpus) return undefined;
  return {
    cores: coresOf(groups),
    fastCores: coresOf(fast),
    fastPercent: percentOf(fast),
    slowPercent: percentOf(slow.length > 0 ? slow : fast),
  };
}

/** Uses the geometric mean, so that doubling either rate has the same effect regardless of the reference values. */
function speedOf({ integer, float }: Rates): number {
  return STANDARD_SPEED * Math.sqrt((integer / REFERENCE.integer) * (float / REFERENCE.float));
}

function clampSpeed(speed: number): number {
  return Math.min(MAX_SPEED, Math.max(MIN_SPEED, Math.round(speed)));
}

function clockStep(core: readonly LogicalCpu[]): number {
  const highestKHz = Math.max(...core.map(({ maxKHz }) => maxKHz));
  return highestKHz > 0 ? Math.round(Math.log(highestKHz) / Math.log(CLOCK_STEP)) : 0;
}
