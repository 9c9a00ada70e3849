import { failAt, type FaultPoint, goOn, hasFailedAt } from '../agents.ts';
import { migrate } from '../jobs-room.ts';
import type { LabUnderTest } from '../lab.ts';
import { jobsOf } from '../loops.ts';
import { leftOver } from '../left-over.ts';
import { overcome, strike } from './blows.ts';
import { Counter } from './counter.ts';
import {
  type Blow,
  type Fate,
  type HeldTrial,
  type Machine,
  MACHINES,
  ownBlow,
  type Place,
  takesHomeAway,
  type Trial,
} from './trial.ts';
import type { Outcome } from './verdict.ts';

const ROOM = { home: 'head', nodes: ['n1', 'n2'] } as const;
const POLL_INTERVAL_MS = 300;
const LOOKS_AFTER = 20;

type Move = Awaited<ReturnType<typeof migrate>>;
/** Whether the move of each job succeeded, where somebody knows. */
type Moved = readonly (boolean | undefined)[];

/**
 * Starts a job of alice's at the head, brings it to n1, and has go wrong what shall, in its move to n2, before it or without
 * one; tells it to end when all is good again, and looks how it fared and what is left.
 */
export async function play(lab: LabUnderTest, trial: Trial): Promise<Outcome> {
  const outcomes = await playThrough(lab, [trial], async ([counter]) => [counter && (await goWrong(lab, counter))]);
  if (outcomes[0] === undefined) throw new Error('there was no job');
  return outcomes[0];
}

/** Where the move of a job holds, and what may become of it. */
export interface Moment {
  readonly when: Place;
  readonly fate: Fate;
}

/** What goes wrong for several jobs at once, each of which is at another moment of its move from n1 to n2. */
export interface Disaster {
  readonly blow: Blow;
  /** Of `plumpos run`. */
  readonly options: string;
  /** Has each job a lock on its file? */
  readonly locks?: true;
  /** The earliest one first: the moves are begun one after the other, and home asks again when a late step takes long. */
  readonly moments: readonly Moment[];
}

/** {@link play} for the jobs of a disaster. */
export function playTogether(lab: LabUnderTest, disaster: Disaster): Promise<readonly Outcome[]> {
  const { blow, options, locks = false, moments } = disaster;
  return playHeld(
    lab,
    blow,
    moments.map((moment) => ({ ...moment, blow, options, locks })),
  );
}

/** {@link play} for several jobs: the blow comes for all of them when each of their moves holds at its moment. */
export async function playHeld(
  lab: LabUnderTest,
  blow: Blow,
  trials: readonly HeldTrial[],
): Promise<readonly Outcome[]> {
  await lab.answer('head', '/v1/ctl', { body: { moves: trials.length } });
  return playThrough(lab, trials, async (counters) => {
    const moves: Promise<Move>[] = [];
    for (const [index, { pid }] of counters.entries()) {
      const trial = trials[index];
      if (trial === undefined) continue;
      await Promise.all(machinesOf(trial).map((machine) => failAt(lab, machine, pointsOf(trial, machine, 'hold'))));
      const moving = background(migrate(lab, pid, 'n2'));
      moves.push(moving);
      const { when } = trial;
      await untilThere(lab, () => hasFailedAt(lab, when.machine, when.operation), when, moving);
    }
    await strike(lab, blow);
    const isOff = (machine: Machine) => blow.kind === 'power' && blow.machine === machine;
    for (const machine of new Set(trials.map(({ when }) => when.machine)))
      if (!isOff(machine)) await goOn(lab, machine);
    await overcome(lab, blow);
    return takesHomeAway(blow) ? [] : (await Promise.all(moves)).map(({ status }) => status === 0);
  });
}

/** Those whose agents do something in its move. */
function machinesOf({ when, fails }: HeldTrial): readonly Machine[] {
  return [...new Set([when.machine, ...(fails === undefined ? [] : [fails.machine])])];
}

async function playThrough(
  lab: LabUnderTest,
  trials: readonly Trial[],
  goesWrong: (counters: readonly Counter[]) => Promise<Moved>,
): Promise<readonly Outcome[]> {
  try {
    const counters = await Promise.all(trials.map((trial, index) => Counter.start(lab, trial, index)));
    const moved = await goesWrong(counters);
    if (trials.some(({ fate }) => fate === 'ends with home')) {
      const left = await leftOver(lab, ROOM);
      return trials.map(() => ({ ...GONE, leftOver: left }));
    }
    return await outcomesOf(lab, counters, moved);
  } catch (error) {
    // They would go on writing to the files of the next ones, and what holds would keep its place among the moves.
    await Promise.all(MACHINES.map((machine) => goOn(lab, machine).catch(() => {})));
    const left = await jobsOf(lab).catch(() => []);
    if (left.length > 0) await lab.as('head', 'alice', `plumpos kill -9 ${left.map(({ pid }) => pid).join(' ')}`);
    throw error;
  }
}

const GONE = {
  status: undefined,
  stderr: '',
  printed: [],
  written: [],
  ranOn: false,
  late: 0,
  moved: undefined,
} as const;

async function outcomesOf(lab: LabUnderTest, counters: readonly Counter[], moved: Moved): Promise<readonly Outcome[]> {
  const ends = await Promise.all(
    counters.map(async (counter, index) => ({ counter, ...(await counter.toItsEnd()), moved: moved[index] })),
  );
  const left = await leftOver(lab, ROOM);
  const rows = await jobsOf(lab);
  if (rows.length > 0) left.push(`in plumpos ps: ${JSON.stringify(rows)}`);
  return Promise.all(
    ends.map(async ({ counter, ...end }) => {
      const late = (await counter.written()).length - end.written.length;
      return { ...end, late, leftOver: left };
    }),
  );
}

/** Returns when the blow is overcome and the move has ended. @returns whether it succeeded, where somebody knows */
async function goWrong(lab: LabUnderTest, { trial, pid }: Counter): Promise<boolean | undefined> {
  const { when, blow } = trial;
  await Promise.all(
    MACHINES.map((machine) => failAt(lab, machine, pointsOf(trial, machine, ownBlow(trial) ?? 'hold'))),
  );
  if (typeof when === 'string') await strike(lab, blow);
  if (when === 'away') {
    await overcome(lab, blow);
    return undefined;
  }
  const moving = background(migrate(lab, pid, 'n2'));
  if (when === 'before') await moving;
  else await strikeAt(lab, trial, when, moving);
  await overcome(lab, blow);
  return takesHomeAway(blow) ? undefined : (await moving).status === 0;
}

/** What a machine's agent is told before the move. @param action what it does at the moment of the trial */
function pointsOf({ when, fails }: Trial, machine: string, action: string): FaultPoint[] {
  const points: FaultPoint[] = [];
  if (fails?.machine === machine) points.push({ place: fails.operation, action: 'fail' });
  if (typeof when === 'object' && when.machine === machine) points.push({ place: when.operation, action });
  return points;
}

async function strikeAt(lab: LabUnderTest, trial: Trial, place: Place, moving: Promise<Move>): Promise<void> {
  const isOff = async () => (await lab.list()).some(({ name, state }) => name === place.machine && state === 'off');
  const isThere = () => (ownBlow(trial) === 'power' ? isOff() : hasFailedAt(lab, place.machine, place.operation));
  await untilThere(lab, isThere, place, moving);
  if (ownBlow(trial) !== undefined) return;
  await strike(lab, trial.blow);
  await goOn(lab, place.machine);
}

/** @throws when the move ends without coming there */
async function untilThere(
  lab: LabUnderTest,
  isThere: () => Promise<boolean>,
  place: Place,
  moving: Promise<Move>,
): Promise<void> {
  let end: Move | undefined;
  void moving.then((value) => (end = value)).catch(() => {});
  // The agent may have struck in the last moment, and a machine takes a while to be off.
  for (let looks = 0; looks < LOOKS_AFTER; looks += end === undefined ? 0 : 1) {
    if (await isThere()) return;
    await lab.pause(POLL_INTERVAL_MS);
  }
  throw new Error(`the move ended before ${place.operation}: ${end?.stderr.trim() || 'it succeeded'}`);
}

/** Nobody may be waiting for it when the room is taken away. */
function background<T>(work: Promise<T>): Promise<T> {
  work.catch(() => {});
  return work;
}
