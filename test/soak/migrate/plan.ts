// Generates the seeded sequence of jobs, migrations and faults for `plumpos soak migrate`.
import { seededRandom } from '#runtime/base/seeded-random.ts';
import { type JobPlan, type KindName, KINDS } from './kinds.ts';

/** The members and the job count of a run. */
export interface SoakCluster {
  /** The home of all jobs. Its power is never cut. */
  readonly home: string;
  readonly nodes: readonly string[];
  /** The number of concurrent jobs. */
  readonly slots: number;
}

/** One step of a run. */
export type Action =
  /** If the job is already on `to`, it moves to the next member instead. */
  { readonly kind: 'move'; readonly slot: number; readonly to: string } | Fault;

/** A fault that starts `delayMs` after the previous action, so it can hit during or between migrations. */
export type Fault = { readonly delayMs: number } & (
  | { readonly kind: 'agent'; readonly member: string }
  | { readonly kind: 'cut'; readonly member: string; readonly other: string | undefined; readonly seconds: number }
  | { readonly kind: 'power'; readonly member: string; readonly seconds: number }
);

/** Percent of all actions; the rest are migrations. */
const FAULT_PERCENT = { agent: 7, cut: 7, power: 4 } as const;
const MAX_DELAY_MS = 10_000;
/** Far below `lost-ttl` (120 s), because emulated PCs on a busy host take long to reconnect. */
const CUT_SECONDS = [2, 20] as const;
const OFF_SECONDS = [1, 30] as const;

/** Yields actions forever. The sequence depends only on the seed, not on the timing of a run. */
export function* actions(stage: SoakCluster, seed: number): Generator<Action, never> {
  const random = seededRandom(seed);
  for (;;) yield nextAction(stage, random);
}

function nextAction(stage: SoakCluster, random: () => number): Action {
  const members = [stage.home, ...stage.nodes];
  const roll = random() * 100;
  if (roll >= FAULT_PERCENT.agent + FAULT_PERCENT.cut + FAULT_PERCENT.power)
    return { kind: 'move', slot: between([0, stage.slots - 1], random), to: pick(members, random) };
  const delayMs = between([0, MAX_DELAY_MS], random);
  if (roll < FAULT_PERCENT.power)
    return { kind: 'power', member: pick(stage.nodes, random), seconds: between(OFF_SECONDS, random), delayMs };
  if (roll < FAULT_PERCENT.power + FAULT_PERCENT.agent)
    return { kind: 'agent', member: pick(members, random), delayMs };
  return { kind: 'cut', ...pickLink(stage, random), seconds: between(CUT_SECONDS, random), delayMs };
}

/** Picks a link to cut: between two members, or between one and all others. */
function pickLink({ home, nodes }: SoakCluster, random: () => number): { member: string; other: string | undefined } {
  const member = pick(nodes, random);
  const others = [undefined, home, ...nodes.filter((node) => node !== member)];
  return { member, other: pick(others, random) };
}

/** Yields the successive jobs of one slot. */
export function* jobsOf(slot: number, seed: number): Generator<JobPlan, never> {
  const random = seededRandom(seed + 7919 * (slot + 1));
  for (let nth = 1; ; nth++) {
    const kind = pick(Object.keys(KINDS) as KindName[], random);
    const where = random() < 0.25 ? '--home' : '--now';
    yield { id: `s${slot}-${nth}`, kind, where, ticks: between(KINDS[kind].ticks, random) };
  }
}

/** Returns `to`, or the member after it if the job is already there. */
export function destination({ home, nodes }: SoakCluster, to: string, from: string): string {
  const members = [home, ...nodes];
  if (to !== from) return to;
  return members[(members.indexOf(to) + 1) % members.length] as string;
}

function between([min, max]: readonly [number, number], random: () => number): number {
  return min + Math.floor(random() * (max - min + 1));
}

function pick<T>(list: readonly T[], random: () => number): T {
  return list[Math.floor(random() * list.length)] as T;
}
