// Runs fault scenarios in a lab: starts counting jobs, injects a fault around their migration and collects the outcome.

import { failAt, type FaultPoint, goOn, hasFailedAt, killCriu } from '../../lab/agents.ts';
import { migrate } from '../../lab/jobs-room.ts';
import type { LabUnderTest } from '../../lab/lab.ts';
import { jobsOf } from '../../policy/loops.ts';
import { leftOver } from '../../lab/left-over.ts';
import { overcome, strike } from './blows.ts';
import { Counter } from './counter.ts';
import {
  type Blow,
  type Fate,
  type HeldTrial,
  isOwnBlow,
  type Machine,
  MACHINES,
  type Place,
  takesHomeAway,
  type Trial,
} from './trial.ts';
import type { Outcome } from './verdict.ts';

const MEMBERS = { home: 'head', nodes: ['n1', 'n2'] } as const;
const POLL_INTERVAL_MS = 300;
const NATIVE_POLL_INTERVAL_MS = 50;
const POLLS_AFTER_END = 20;
/** CRIU works about this many times faster in a native lab. */
const NATIVE_SPEEDUP = 40;
const CRIU_TRIES = 6;
const CRIU_WAIT_SECONDS = 60;

type Move = Awaited<ReturnType<typeof migrate>>;
/** Whether each job's migration succeeded, or undefined if that is unknown. */
type Moved = readonly (boolean | undefined)[];

/**
 * Runs one trial. It starts a job on n1 and injects the fault during its migration to n2, before it, or without a
 * migration. After recovery it ends the job, and returns the outcome and any leaked resources.
 */
export async function play(lab: LabUnderTest, trial: Trial): Promise<Outcome> {
  const outcomes = await playThrough(lab, [trial], async ([counter]) => [counter && (await injectFault(lab, counter))]);
  if (outcomes[0] === undefined) throw new Error('there was no job');
  return outcomes[0];
}

/** The step at which a migration pauses, and the expected result for its job. */
export interface Moment {
  readonly when: Place;
  readonly fate: Fate;
}

/** One fault that hits several jobs, each at a different step of its migration from n1 to n2. */
export interface Disaster {
  readonly blow: Blow;
  /** Options for `plumpos run`. */
  readonly options: string;
  /** Whether each job holds a lock on its file. */
  readonly locks?: true;
  /** Earliest step first: the migrations start in this order, and home retries a late step that takes too long. */
  readonly moments: readonly Moment[];
}

/** Like {@link play}, for all jobs of a {@link Disaster}. */
export function playTogether(lab: LabUnderTest, disaster: Disaster): Promise<readonly Outcome[]> {
  const { blow, options, locks = false, moments } = disaster;
  return playHeld(
    lab,
    blow,
    moments.map((moment) => ({ ...moment, blow, options, locks })),
  );
}

/** Like {@link play}, for several jobs. The fault is injected once every migration has paused at its step. */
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
      await waitForFaultPoint(lab, trial.when, moving);
    }
    await strike(lab, blow);
    for (const machine of new Set(trials.map(({ when }) => when.machine))) await resumeAfter(lab, blow, machine);
    await overcome(lab, blow);
    return takesHomeAway(blow) ? [] : (await Promise.all(moves)).map(({ status }) => status === 0);
  });
}

/** Returns the machines that have a fault point in this trial. */
function machinesOf({ when, fails }: HeldTrial): readonly Machine[] {
  return [...new Set([when.machine, ...(fails === undefined ? [] : [fails.machine])])];
}

async function playThrough(
  lab: LabUnderTest,
  trials: readonly Trial[],
  inject: (counters: readonly Counter[]) => Promise<Moved>,
): Promise<readonly Outcome[]> {
  try {
    const counters = await Promise.all(trials.map((trial, index) => Counter.start(lab, trial, index)));
    const moved = await inject(counters);
    if (trials.some(({ fate }) => fate === 'ends with home')) {
      const left = await leftOver(lab, MEMBERS);
      return trials.map(() => ({ ...GONE, leftOver: left }));
    }
    return await outcomesOf(lab, counters, moved);
  } catch (error) {
    // Clean up: the jobs would write to the next trial's files, and a paused migration would keep its slot.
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
  const left = await leftOver(lab, MEMBERS);
  const rows = await jobsOf(lab);
  if (rows.length > 0) left.push(`in plumpos ps: ${JSON.stringify(rows)}`);
  return Promise.all(
    ends.map(async ({ counter, ...end }) => {
      const late = (await counter.written()).length - end.written.length;
      return { ...end, late, leftOver: left };
    }),
  );
}

/** Injects the fault and waits for recovery. @returns whether the migration succeeded, if that is known. */
async function injectFault(lab: LabUnderTest, { trial, pid }: Counter): Promise<boolean | undefined> {
  const { when, blow } = trial;
  if (blow.kind === 'criu' && typeof when === 'object') return await strikeCriu(lab, pid, when, blow.after);
  const action = isOwnBlow(trial) ? 'kill' : 'hold';
  await Promise.all(MACHINES.map((machine) => failAt(lab, machine, pointsOf(trial, machine, action))));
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

/** Returns the fault points for one machine. @param action what its agent does at the trial's step. */
function pointsOf({ when, fails }: Trial, machine: string, action: string): FaultPoint[] {
  const points: FaultPoint[] = [];
  if (fails?.machine === machine) points.push({ place: fails.operation, action: 'fail' });
  if (typeof when === 'object' && when.machine === machine) points.push({ place: when.operation, action });
  return points;
}

async function strikeAt(lab: LabUnderTest, trial: Trial, place: Place, moving: Promise<Move>): Promise<void> {
  await waitForFaultPoint(lab, place, moving);
  if (isOwnBlow(trial)) return;
  await strike(lab, trial.blow);
  await resumeAfter(lab, trial.blow, place.machine);
}

/** Lets a paused agent continue, unless the fault has switched its machine off. */
async function resumeAfter(lab: LabUnderTest, blow: Blow, machine: Machine): Promise<void> {
  if (blow.kind !== 'power' || blow.machine !== machine) await goOn(lab, machine);
}

/**
 * Migrates the job to n2 and kills the CRIU of one step. If CRIU has finished by then, the job returns to n1, and the
 * next attempt has half the delay. @returns whether the migration succeeded
 */
async function strikeCriu(lab: LabUnderTest, pid: number, place: Place, seconds: number): Promise<boolean> {
  const { machine, operation } = place;
  const command = operation === 'host.restore' ? 'restore' : operation === 'host.dump' ? 'dump' : 'pre-dump';
  for (let tries = 0; tries < CRIU_TRIES; tries++) {
    await failAt(lab, machine, [{ place: operation, action: 'hold' }]);
    const moving = background(migrate(lab, pid, 'n2'));
    await waitForFaultPoint(lab, place, moving);
    const afterSeconds = seconds / (lab.isNative ? NATIVE_SPEEDUP : 1) / 2 ** tries;
    const hit = await killCriu(lab, machine, { command, afterSeconds, waitSeconds: CRIU_WAIT_SECONDS, resumes: true });
    const move = await moving;
    if (hit !== undefined) return move.status === 0;
    const { status, stderr } = move.status === 0 ? await migrate(lab, pid, 'n1') : move;
    if (status !== 0) throw new Error(`a migration failed although CRIU was not killed: ${stderr}`);
  }
  throw new Error(`CRIU had finished before the kill in all ${CRIU_TRIES} attempts`);
}

/** @throws if the migration ends without reaching the fault point. */
async function waitForFaultPoint(lab: LabUnderTest, place: Place, moving: Promise<Move>): Promise<void> {
  let end: Move | undefined;
  void moving.then((value) => (end = value)).catch(() => {});
  // Keep polling briefly after the migration ends: the fault point may come last.
  for (let polls = 0; polls < POLLS_AFTER_END; polls += end === undefined ? 0 : 1) {
    if (await hasFailedAt(lab, place.machine, place.operation)) return;
    await lab.pause(lab.isNative ? NATIVE_POLL_INTERVAL_MS : POLL_INTERVAL_MS);
  }
  throw new Error(`the move ended before ${place.operation}: ${end?.stderr.trim() || 'it succeeded'}`);
}

/** Avoids an unhandled rejection if the lab stops while nothing awaits the promise. */
function background<T>(work: Promise<T>): Promise<T> {
  work.catch(() => {});
  return work;
}
