// Runs a group of loops, and records their times, hosts and results.
import { setTimeout as wait } from 'node:timers/promises';
import type { AgentClient } from '../../client/agent-client.ts';
import type { ClusterEvent } from '../../../common/model/event.ts';
import { type Outcome, runToEnd } from '../spawn-as.ts';
import type { RunAs } from '../who-runs.ts';

/** The options of `plumpos run`, or a start as an ordinary process that the balancer may or may not capture. */
export type LoopStart = readonly string[] | 'plain' | 'plain, held';

/** The outcome of one loop. */
export interface LoopRun {
  /** The names of the members on which it ran, in order. */
  readonly ran: readonly string[];
  readonly seconds: number;
  readonly right: boolean;
  /** Describes the failure, if there was one. */
  readonly wrong?: string;
}

/** The outcome of loops that were started together. */
export interface PhaseRun {
  /** From the start of the first to the end of the last. */
  readonly seconds: number;
  readonly moves: number;
  readonly jobs: readonly LoopRun[];
}

/** The loops to run, and the user who runs them. */
export interface LoopDeps {
  readonly agent: Pick<AgentClient, 'events'> & { readonly jobs: Pick<AgentClient['jobs'], 'list'> };
  readonly as: RunAs;
  /** The name of this member, on which an ordinary process runs. */
  readonly home?: string;
  /** Returns a loop's command line, which contains `name`. */
  command(name: string): readonly string[];
  /** The expected output of each loop. */
  readonly result: string;
  /** Terminates the loops. */
  readonly signal: AbortSignal;
}

const POLL_INTERVAL_MS = 1000;

/**
 * Starts all loops at once and waits for them to end.
 * @param phase a prefix for the loops' names that is unique to this run.
 * @throws the signal's reason, after all loops have ended.
 */
export async function runLoops(phase: string, starts: readonly LoopStart[], deps: LoopDeps): Promise<PhaseRun> {
  const { agent, signal } = deps;
  const before = (await agent.events()).at(-1)?.seq ?? 0;
  signal.throwIfAborted();
  const begun = performance.now();
  const loops = starts.map((start, k) => {
    const [name, stop] = [`${phase}-${k + 1}`, new AbortController()];
    const ended = runToEnd(deps.as, [...wrapperOf(start), ...deps.command(name)], stop.signal).then((outcome) => ({
      seconds: (performance.now() - begun) / 1000,
      wrong: faultOf(outcome, deps.result),
    }));
    const seen: Sighting = { host: typeof start === 'string' ? deps.home : undefined };
    return { name, stop, ended, seen };
  });
  const ended = Promise.all(loops.map(async (loop) => ({ ...(await loop.ended), seen: loop.seen })));
  try {
    while ((await Promise.race([ended, wait(POLL_INTERVAL_MS)])) === undefined) {
      signal.throwIfAborted();
      for (const { argv, pid, host } of await agent.jobs.list()) {
        const loop = loops.find(({ name }) => argv.includes(`loop=${name}`));
        if (loop !== undefined) Object.assign(loop.seen, { pid, host: loop.seen.host || host });
      }
    }
    signal.throwIfAborted();
    const moves = (await agent.events(before)).filter(({ type }) => type === 'job.moved');
    const jobs = (await ended).map(
      ({ seen, seconds, wrong }): LoopRun => ({
        ran: routeOf(seen, moves),
        seconds,
        right: wrong === undefined,
        ...(wrong !== undefined && { wrong }),
      }),
    );
    const seconds = Math.max(...jobs.map((job) => job.seconds));
    return { seconds, moves: jobs.reduce((sum, { ran }) => sum + Math.max(0, ran.length - 1), 0), jobs };
  } finally {
    for (const loop of loops) loop.stop.abort();
    await Promise.allSettled(loops.map((loop) => loop.ended));
  }
}

/** The arguments before the loop's own. */
export function wrapperOf(start: LoopStart): string[] {
  if (start === 'plain') return [];
  return start === 'plain, held' ? ['env', 'PLUMPOS_NOMIG=1'] : ['plumpos', 'run', ...start, '--no-tty', '--'];
}

/** A loop's PID and first host, as far as the job list has shown them. */
interface Sighting {
  pid?: number;
  host: string | undefined;
}

/** @param moves the migration events of the run. */
function routeOf({ pid, host }: Sighting, moves: readonly ClusterEvent[]): string[] {
  const own = moves.flatMap(({ fields }) => (fields['pid'] === pid ? [fields] : []));
  const names = [own[0]?.['from'] ?? host, ...own.map(({ to }) => to)];
  return names.filter((name): name is string => typeof name === 'string' && name !== '');
}

function faultOf({ status, stdout, stderr }: Outcome, result: string): string | undefined {
  if (status !== 0) return `ended with ${status}${stderr === '' ? '' : `: ${stderr.split('\n').at(-1)}`}`;
  return stdout.trim() === result ? undefined : `printed '${stdout.trim().slice(0, 40)}' instead of ${result}`;
}
