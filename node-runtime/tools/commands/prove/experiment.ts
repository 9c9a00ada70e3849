// The sequence of runs that make up `plumpos prove`.
import { idealSeconds, type Machine, type ProvePlan } from './plan.ts';
import type { LoopStart, PhaseRun } from './run-loops.ts';

/** The results of all runs. */
export interface Experiment {
  /** All loops locked at home. */
  readonly held: PhaseRun;
  /** Started at home, and left to the balancer. */
  readonly balanced: PhaseRun;
  /** Each loop locked on a member that has a CPU for it. */
  readonly byHand: PhaseRun;
  /** The requested number of loops per CPU of the cluster, left to the balancer. Undefined if that number is 0. */
  readonly many: PhaseRun | undefined;
  /** The shortest possible time for `many`. */
  readonly idealSeconds: number | undefined;
}

const LOCKED = '--nomig';

/**
 * Runs the experiment of the 2003 article, then its ceiling, and then loops for the whole cluster.
 * @param run runs one loop per start to its end. `what` is the progress message.
 * @param isPlain starts the loops without `plumpos run`, except for those that are placed by hand
 */
export async function runExperiment(
  plan: ProvePlan,
  run: (what: string, starts: readonly LoopStart[]) => Promise<PhaseRun>,
  isPlain = false,
): Promise<Experiment> {
  const { home, loops, byHand: places } = plan;
  const times = (count: number, start: LoopStart) => Array.from({ length: count }, () => start);
  const held = await run(`${loops} loops, held here`, times(loops, isPlain ? 'plain, held' : ['--home', LOCKED]));
  const balanced = await run('the same, left to the balancer', times(loops, isPlain ? 'plain' : ['--home']));
  const on = (place: Machine) => (place === home ? ['--home', LOCKED] : ['--on', place.overlay, LOCKED]);
  const byHand = await run('the same, placed by hand', places.map(on));
  if (plan.many === 0) return { held, balanced, byHand, many: undefined, idealSeconds: undefined };
  const alone = (held.seconds * home.cpus) / loops;
  const starts = times(plan.many, isPlain ? 'plain' : ['--best']);
  const many = await run(`${plan.many} for all CPUs together, left to the balancer`, starts);
  return { held, balanced, byHand, many, idealSeconds: idealSeconds(plan, plan.many, alone) };
}
