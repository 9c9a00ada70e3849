// Plans how many loops `plumpos prove` runs, and on which members.
import { PlumpError } from '../../../common/base/errors.ts';
import type { PlaceView } from '../../../common/model/job/job.ts';
import { leftOutText, testMembers, type TestRow } from '../test-members.ts';

/** A member that can run loops. */
export interface Machine {
  readonly name: string;
  readonly overlay: string;
  readonly cpus: number;
  /** The speed of one CPU; 10000 is the reference. */
  readonly speed: number;
}

export interface ProvePlan {
  readonly home: Machine;
  /** Living members that take guests, fastest first. */
  readonly others: readonly Machine[];
  /** The number of loops in the held, balanced and by-hand runs. */
  readonly loops: number;
  /** The member for each loop of the by-hand run. */
  readonly byHand: readonly Machine[];
  /** The speed-up of the by-hand run on otherwise idle machines. */
  readonly expected: number;
  /** The number of loops in the run for the whole cluster. */
  readonly many: number;
  /** The names of the 32-bit members, which take no part. */
  readonly leftOut: readonly string[];
}

/** Maps each setting that disables automatic migration to the `ctl` subcommand that clears it. */
const ALLOWED_BY: Readonly<Record<string, string>> = {
  stay: 'nostay',
  lstay: 'nolstay',
  brought: 'nolstay',
  quiet: 'noquiet',
};
/** Speeds within this ratio count as equal, because measurements vary that much. */
const SAME_SPEED_RATIO = 1.1;

/** The cluster as this member sees it. */
export interface ClusterViews {
  readonly nodes: readonly TestRow[];
  readonly places: readonly PlaceView[];
}

/**
 * Plans one loop per CPU of home, plus one for each CPU that other members contribute, up to as many again. On two
 * single-CPU PCs that is the article's experiment.
 * @throws PlumpError PLUMP_REFUSED if no other member takes guests.
 */
export function planOf({ nodes, places }: ClusterViews, perCpu: number): ProvePlan {
  const { leftOut, ...members } = testMembers(nodes, places);
  const [home, others] = [machineOf(members.home), members.others.map(machineOf)];
  const helpers = others.flatMap((machine) => Array.from({ length: machine.cpus }, () => machine)).slice(0, home.cpus);
  const byHand = [...Array.from({ length: home.cpus }, () => home), ...helpers];
  const slowest = Math.min(...byHand.map(({ speed }) => speed));
  const slower = home.speed / slowest;
  const loops = byHand.length;
  return {
    home,
    others,
    loops,
    byHand,
    leftOut,
    expected: loops / home.cpus / (slower > SAME_SPEED_RATIO ? slower : 1),
    many: perCpu * [home, ...others].reduce((sum, { cpus }) => sum + cpus, 0),
  };
}

/** @throws PlumpError PLUMP_REFUSED if a setting disables automatic migration here. The hint says how to clear it. */
export function checkKnobs(settings: Readonly<Record<string, unknown>>): void {
  const [knob, command] = Object.entries(ALLOWED_BY).find(([name]) => settings[name] === true) ?? [];
  if (knob === undefined) return;
  const what = knob === 'brought' ? 'its jobs were brought home, and stay' : `${knob} is set`;
  throw new PlumpError('PLUMP_REFUSED', `automatic migration is disabled on this member: ${what}`, {
    hint: `sudo plumpos ctl ${command}`,
  });
}

/**
 * Returns the shortest possible time for the loops, in seconds: the work is divided among all CPUs by speed, but no
 * loop finishes sooner than it would alone on the fastest CPU.
 * @param alone the seconds that one loop takes on a CPU of home.
 */
export function idealSeconds(
  { home, others }: Pick<ProvePlan, 'home' | 'others'>,
  loops: number,
  alone: number,
): number {
  const all = [home, ...others];
  const power = all.reduce((sum, { cpus, speed }) => sum + cpus * speed, 0);
  const fastest = Math.max(...all.map(({ speed }) => speed));
  return alone * home.speed * Math.max(loops / power, 1 / fastest);
}

/** Returns notes about the members that a reader needs to interpret the figures. */
export function remarksOf({ home, others, byHand, expected, leftOut }: ProvePlan): string[] {
  const slowest = Math.min(...byHand.map(({ speed }) => speed));
  const remarks = leftOut.length === 0 ? [] : [leftOutText(leftOut)];
  const speeds = [home, ...others].map(({ name, speed }) => `${name} ${speed}`).join(', ');
  if (others.some(({ speed }) => ratio(speed, home.speed) > SAME_SPEED_RATIO))
    remarks.push(`the members are not equally fast (${speeds}): the ceiling can be ${expected.toFixed(2)} at best`);
  if (expected <= 1)
    remarks.push(`${byHand.find(({ speed }) => speed === slowest)?.name} is so slow that moving there gains nothing`);
  if (home.cpus > 1)
    remarks.push(
      `${home.name} has ${home.cpus} CPUs: ${byHand.length} loops, one more for each CPU that others help with`,
    );
  return remarks;
}

function machineOf({ name, overlay, cpus, speed }: Machine): Machine {
  return { name, overlay, cpus: Math.max(1, cpus), speed };
}

function ratio(a: number, b: number): number {
  return Math.max(a / b, b / a);
}
