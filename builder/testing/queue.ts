// Starts stages in their order, as many at a time as keep the CPUs busy.
import { type Clock, sleep } from '#runtime/common/base/clock.ts';
import type { Stage } from './kinds.ts';

export interface QueueDeps {
  readonly clock: Clock;
  readonly cpus: number;
  /** Returns how many CPUs were idle on average since the last call. */
  idleCpus(): number;
  /** The seconds that the stage takes on the machine of the table of costs. */
  costOf(stage: Stage): number;
  /** No stage starts that would end after this time on the clock. */
  readonly deadline: number;
  run(stage: Stage, stop: AbortSignal): Promise<void>;
}

/** Many tests wait for timeouts. A further stage starts after this many CPUs have been idle for one period. */
const IDLE = { cpus: 0.6, periodMs: 3000 } as const;
/** Each stage can take a gigabyte of memory. */
const MAX_RUNNING = 8;
/** The estimate of this machine's speed begins as if stages of this length had taken just their cost. */
const PRIOR_MS = 300_000;

/** Returns the stages for which there was no time. If a stage throws, the others are stopped. */
export async function runQueue(stages: readonly Stage[], deps: QueueDeps): Promise<readonly Stage[]> {
  const { clock, deadline } = deps;
  const running = new Set<Promise<void>>();
  const failure = new AbortController();
  const totalMs = { taken: PRIOR_MS, expected: PRIOR_MS };
  const fits = (stage: Stage) =>
    clock.now() + (1000 * deps.costOf(stage) * totalMs.taken) / totalMs.expected <= deadline;
  const start = (stage: Stage) => {
    const begun = clock.now();
    const run = deps
      .run(stage, failure.signal)
      .catch((error: unknown) => failure.abort(error))
      .finally(() => {
        running.delete(run);
        totalMs.taken += clock.now() - begun;
        totalMs.expected += 1000 * deps.costOf(stage);
      });
    running.add(run);
    return run;
  };
  const leftOut: Stage[] = [];
  for (const stage of stages) {
    if (fits(stage)) await (stage.sharesCpus === true ? untilRoom(running, deps) : Promise.all(running));
    if (failure.signal.aborted) break;
    if (!fits(stage)) leftOut.push(stage);
    else if (stage.sharesCpus === true) void start(stage);
    else await start(stage);
  }
  await Promise.all(running);
  failure.signal.throwIfAborted();
  return leftOut;
}

async function untilRoom(running: ReadonlySet<Promise<void>>, { clock, cpus, idleCpus }: QueueDeps): Promise<void> {
  while (running.size >= Math.min(cpus, MAX_RUNNING)) {
    idleCpus();
    const hasWaited = await Promise.race([...running, sleep(clock, IDLE.periodMs).then(() => true)]);
    if (hasWaited === true && idleCpus() >= IDLE.cpus && running.size < Math.min(2 * cpus, MAX_RUNNING)) return;
  }
}
