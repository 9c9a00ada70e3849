// Generates the seeded sequences of jobs, migrations and faults for `plumpos soak migrate`.
import { seededRandom } from '#runtime/common/base/seeded-random.ts';
import { type JobPlan, type KindName, KINDS, placement } from './kinds.ts';
import type { Pace, Range } from './pace.ts';

/** The members and the job count of a run. */
export interface SoakCluster {
  /** The home of all jobs. */
  readonly home: string;
  readonly nodes: readonly string[];
  /** The number of concurrent jobs. */
  readonly slots: number;
}

/** What the sequences depend on. The timing of a run is not among it. */
export interface Setting {
  readonly stage: SoakCluster;
  readonly pace: Pace;
  readonly seed: number;
}

/** The names of the kinds are keys of the report. */
export type Fault = { readonly member: string } & (
  | { readonly kind: 'agent' | 'relay' }
  | { readonly kind: 'dumpingCriu' | 'restoringCriu'; readonly afterMs: number }
  | { readonly kind: 'cut'; readonly other: string | undefined; readonly seconds: number }
  | { readonly kind: 'power' | 'homePower'; readonly seconds: number }
);

/** A fault that is injected `delayMs` after the run has completed `afterMoves` migrations. */
export interface PlannedFault {
  readonly fault: Fault;
  readonly afterMoves: number;
  readonly delayMs: number;
}

/** The faults of one series follow each other, and the two series overlap. Outages are rare, because they take long. */
export const FAULT_SERIES = {
  kills: { movesBetween: [6, 26], weights: { agent: 3, relay: 3, dumpingCriu: 2, restoringCriu: 2 } },
  outages: { movesBetween: [30, 130], weights: { cut: 8, power: 7, homePower: 1 } },
} as const satisfies Record<string, { movesBetween: Range; weights: Partial<Record<Fault['kind'], number>> }>;

export type SeriesName = keyof typeof FAULT_SERIES;

/** Yields the faults of one series forever. */
export function* faultsOf(series: SeriesName, setting: Setting): Generator<PlannedFault, never> {
  const random = seededRandom(setting.seed + (series === 'kills' ? 0 : 104_729));
  const { movesBetween, weights } = FAULT_SERIES[series];
  const kinds = weighted(Object.entries(weights) as [Fault['kind'], number][]);
  for (let afterMoves = 0; ; ) {
    afterMoves += between(movesBetween, random);
    const fault = faultOf(pick(kinds, random), setting, random);
    yield { fault, afterMoves, delayMs: between(setting.pace.faultDelayMs, random) };
  }
}

function faultOf(kind: Fault['kind'], { stage: { home, nodes }, pace }: Setting, random: () => number): Fault {
  if (kind === 'power' || kind === 'homePower')
    return { kind, member: kind === 'power' ? pick(nodes, random) : home, seconds: between(pace.offSeconds, random) };
  if (kind === 'cut') {
    const member = pick(nodes, random);
    const other = pick([undefined, home, ...nodes.filter((node) => node !== member)], random);
    return { kind, member, other, seconds: between(pace.cutSeconds, random) };
  }
  const member = pick([home, ...nodes], random);
  if (kind === 'agent' || kind === 'relay') return { kind, member };
  return { kind, member, afterMs: between(pace.criuDelayMs, random) };
}

/** Yields the successive jobs of one slot. */
export function* jobsOf(slot: number, { stage, seed }: Setting, hasCheckpoints = false): Generator<JobPlan, never> {
  const random = seededRandom(seed + 7919 * (slot + 1));
  const names = (Object.keys(KINDS) as KindName[]).filter((name) => !hasCheckpoints || KINDS[name].isResumable);
  const kinds = weighted(names.map((name) => [name, KINDS[name].weight]));
  for (let nth = 1; ; nth++) {
    const kind = pick(kinds, random);
    const where = placement(kind, random() < 0.25 ? '--home' : '--now', stage.home);
    yield { id: `s${slot}-${nth}`, kind, where, ticks: between(KINDS[kind].ticks, random) };
  }
}

/** One migration: the time for which the job runs before it, and the members in the order of their choice as target. */
export interface PlannedMove {
  readonly restMs: number;
  readonly targets: readonly string[];
}

/** Yields the successive migrations of one slot. */
export function* movesOf(slot: number, { stage, pace, seed }: Setting): Generator<PlannedMove, never> {
  const random = seededRandom(seed + 15_485_863 * (slot + 1));
  for (;;) {
    const ranked = [stage.home, ...stage.nodes].map((member) => ({ member, rank: random() }));
    const targets = ranked.toSorted((a, b) => a.rank - b.rank).map(({ member }) => member);
    yield { restMs: between(pace.restMs, random), targets };
  }
}

function weighted<T>(weights: readonly (readonly [T, number])[]): readonly T[] {
  return weights.flatMap(([item, weight]) => Array.from({ length: weight }, () => item));
}

function between([min, max]: Range, random: () => number): number {
  return min + Math.floor(random() * (max - min + 1));
}

function pick<T>(list: readonly T[], random: () => number): T {
  return list[Math.floor(random() * list.length)] as T;
}
