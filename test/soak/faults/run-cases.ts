// Runs rounds of fault cases in a lab, with a timeout per round and a restart of the lab after a failure.
import { messageOf } from '#runtime/common/base/errors.ts';
import { agentLog, faultyAgents } from '../../helpers/lab/agents.ts';
import { agentsThatFail, settled } from '../../helpers/jobs/faulty-move/blows.ts';
import { play, playHeld } from '../../helpers/jobs/faulty-move/play.ts';
import { MACHINES, type Trial } from '../../helpers/jobs/faulty-move/trial.ts';
import { judge, type Outcome } from '../../helpers/jobs/faulty-move/verdict.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { stopwatch } from '../common/soak-program.ts';
import type { Result } from './report.ts';
import { mayHold, type Round } from './rounds.ts';

/** Timeout of a round, to which the duration of its fault is added. */
const CASE_SECONDS = 900;
const NATIVE_CASE_SECONDS = 300;
const RESTART_SECONDS = 1500;
const RESTART_TRIES = 3;
const LINES_SHOWN = 15;

export interface RunOptions {
  /** The lab's directory. */
  readonly room: string;
  readonly isNative: boolean;
  readonly signal: AbortSignal;
  /** Logs one line of progress. */
  readonly say: (text: string) => void;
}

/** Runs the rounds in sequence. After a failure it restarts all machines, so that the next round starts clean. */
export async function* runRounds(rounds: readonly Round[], options: RunOptions): AsyncGenerator<readonly Result[]> {
  await withLabTimeout(options, RESTART_SECONDS, (lab) => faultyAgents(lab, MACHINES));
  for (const round of rounds) {
    const results = await resultsOf(round, options);
    options.signal.throwIfAborted();
    yield results;
    if (results.every(({ wrong }) => wrong.length === 0)) continue;
    await showLogs(options);
    await restartWithRetries(options);
  }
}

/** Restarts the lab, with retries because a boot can time out on a busy host. */
async function restartWithRetries(options: RunOptions): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await withLabTimeout(options, RESTART_SECONDS, restartMachines);
    } catch (error) {
      if (tries === RESTART_TRIES || options.signal.aborted) throw error;
      options.say(`restarting the lab failed: ${messageOf(error)}`);
    }
  }
}

async function resultsOf(round: Round, options: RunOptions): Promise<readonly Result[]> {
  const seconds = stopwatch();
  const limit = (options.isNative ? NATIVE_CASE_SECONDS : CASE_SECONDS) + Math.max(...round.map(faultSeconds));
  try {
    const outcomes = await withLabTimeout(options, limit, async (lab) => {
      await settled(lab);
      // A lab head runs from RAM and loses `stay` with its power. Without it the balancer would move jobs too.
      await lab.answer('head', '/v1/ctl', { body: { stay: true } });
      return playRound(lab, round);
    });
    return round.map((faultCase, index) => {
      const outcome = outcomes[index];
      if (outcome === undefined) throw new Error(`the round returned no outcome for case '${faultCase.name}'`);
      const { moved, status } = outcome;
      return { name: faultCase.name, seconds: seconds(), moved, status, wrong: judge(faultCase, outcome) };
    });
  } catch (error) {
    const hangs = error instanceof Error && error.name === 'TimeoutError';
    const text = hangs ? `timed out after ${limit} s` : messageOf(error);
    const wrong = [{ kind: hangs ? 'hangs' : 'trouble', text } as const];
    return round.map(({ name }) => ({ name, seconds: seconds(), moved: undefined, status: undefined, wrong }));
  }
}

async function playRound(lab: LabUnderTest, round: Round): Promise<readonly Outcome[]> {
  const held = round.filter(mayHold);
  const [first] = round;
  if (first === undefined) return [];
  return held.length > 1 ? playHeld(lab, first.blow, held) : [await play(lab, first)];
}

function faultSeconds({ blow }: Trial): number {
  return 'seconds' in blow ? blow.seconds : 0;
}

/** Runs the work with a timeout. Lab commands that it started are aborted when it ends. */
async function withLabTimeout<T>(
  { room, isNative, signal }: RunOptions,
  seconds: number,
  work: (lab: LabUnderTest) => Promise<T>,
): Promise<T> {
  const finished = new AbortController();
  const timeout = AbortSignal.timeout(seconds * 1000);
  await using lab = new LabUnderTest(room, AbortSignal.any([signal, timeout, finished.signal]));
  lab.isNative = isNative;
  try {
    return await work(lab);
  } catch (error) {
    // A command that the timeout aborted only reports the abort, so throw the timeout instead.
    timeout.throwIfAborted();
    throw error;
  } finally {
    finished.abort();
  }
}

/** Prints the end of each agent's log and the states of its guests, for diagnosis. */
async function showLogs({ room, say }: RunOptions): Promise<void> {
  await using lab = new LabUnderTest(room);
  for (const machine of MACHINES)
    for (const line of (await agentLog(lab, machine, LINES_SHOWN)).split('\n').filter(Boolean))
      say(`        ${machine}: ${line}`);
}

/** Restores the network, power-cycles all machines and starts the agents that have fault points. */
async function restartMachines(lab: LabUnderTest): Promise<void> {
  await lab.ok('mend');
  await lab.ok('kill', ...MACHINES);
  await lab.ok('start', ...MACHINES);
  await agentsThatFail(lab);
}
