// Runs `plumpos prove`: plans, calibrates, measures and builds the report.
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import type { Io } from '../../../common/cli/verb.ts';
import type { AgentClient } from '../../client/agent-client.ts';
import { decodeAutoView } from '../../../common/model/job/process.ts';
import { runAs } from '../spawn-as.ts';
import type { RunAs } from '../who-runs.ts';
import { runExperiment } from './experiment.ts';
import { loopCommand, loopResult, roundsFor } from './loop.ts';
import { checkKnobs, type ClusterViews, planOf } from './plan.ts';
import { type ProveReport, reportOf } from './report.ts';
import { type LoopStart, runLoops, wrapperOf } from './run-loops.ts';

/** The home member's agent and state, and the user who runs the loops. */
export interface ProveDeps {
  readonly agent: Pick<AgentClient, 'events'> & { readonly jobs: Pick<AgentClient['jobs'], 'list'> };
  readonly views: ClusterViews;
  readonly settings: Readonly<Record<string, unknown>>;
  readonly as: RunAs;
  /** The loops are ordinary processes, which the balancer must capture. */
  readonly isPlain: boolean;
  readonly io: Pick<Io, 'err' | 'signal'>;
}

/**
 * @param seconds the time that one loop should take alone on this member.
 * @param perCpu the loops per CPU of the cluster in the last run; 0 skips that run.
 * @throws PlumpError PLUMP_REFUSED if jobs cannot migrate, PLUMP_TOOL if awk cannot be run.
 */
export async function prove(deps: ProveDeps, seconds: number, perCpu: number): Promise<ProveReport> {
  const { agent, as, io, isPlain } = deps;
  checkKnobs(deps.settings);
  if (isPlain) await checkAuto(as);
  const plan = planOf(deps.views, perCpu);
  const all = [plan.home, ...plan.others].map(({ name, cpus, speed }) => `${name} (${cpus} CPU, speed ${speed})`);
  io.err(`home and members that take guests: ${all.join(', ')}`);
  const rounds = await roundsFor(seconds, (trial) => timed(trial, as, io.signal));
  io.err(`a loop of ${rounds} rounds takes about ${seconds} s here`);
  const loop = {
    agent,
    as,
    home: plan.home.name,
    command: (name: string) => loopCommand(rounds, name),
    result: `${loopResult(rounds)}`,
    signal: io.signal,
  };
  let nth = 0;
  const measure = async (what: string, starts: readonly LoopStart[]) => {
    io.err(what);
    const run = await runLoops(`${process.pid}-${++nth}`, starts, loop);
    io.err(`  ${run.seconds.toFixed(1)} s, ${run.moves} moves`);
    return run;
  };
  return reportOf(plan, seconds, rounds, await runExperiment(plan, measure, isPlain));
}

/** Asks as the loops' user, because the switch is that user's own. @throws PlumpError PLUMP_REFUSED if it is off */
async function checkAuto(as: RunAs): Promise<void> {
  const answer = await runAs(as, ['plumpos', 'auto', 'status', '--json']).catch((cause: unknown) => {
    throw new PlumpError('PLUMP_TOOL', `'plumpos auto status' failed: ${messageOf(cause)}`, { cause });
  });
  if (!decodeAutoView(JSON.parse(answer), 'the switch').on)
    throw new PlumpError('PLUMP_REFUSED', 'ordinary processes of this user do not migrate', {
      hint: 'plumpos auto on',
    });
}

/** Runs a loop as a plain local process and returns its seconds. @throws PlumpError PLUMP_TOOL if it fails. */
async function timed(rounds: number, as: RunAs, signal: AbortSignal): Promise<number> {
  const begun = performance.now();
  await runAs(as, [...wrapperOf('plain, held'), ...loopCommand(rounds, 'trial')], signal).catch((cause: unknown) => {
    signal.throwIfAborted();
    throw new PlumpError('PLUMP_TOOL', `the loop cannot be run: ${messageOf(cause)}`, { cause });
  });
  return (performance.now() - begun) / 1000;
}
