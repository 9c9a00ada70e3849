// Runs the stages of either tier, times them and reports the result.
import { EXIT, PlumpError } from '#runtime/base/errors.ts';
import type { Io } from '#runtime/cli/verb.ts';
import { buildCurrentImage } from '../host/build-current-image.ts';
import type { StageTime, TestOutcome, TestReport } from '../progress/test-report.ts';
import { IMAGE_BUDGET_MINUTES } from './gate.ts';
import { KINDS, type Stage } from './kinds.ts';
import { runSuite, type SuiteContext } from './run-suite.ts';
import { SharedLab } from './shared-lab.ts';

/** The budget for the 32-bit image. Its first build compiles Linux, and later ones take seconds. */
const SOURCE_BUILD_BUDGET_MINUTES = 20;

export interface TestRun {
  /** The checkout. */
  readonly root: string;
  readonly match: string | undefined;
  readonly report: TestReport;
  readonly io: Io;
}

/**
 * Builds the image if a stage needs it, then runs the stages in order. A stage that exceeds its budget is reported
 * but does not fail, because a busy machine is no fault of the code.
 * @returns the exit status
 */
export async function runStages(stages: readonly Stage[], run: TestRun): Promise<number> {
  const { root, report, io } = run;
  const counts = { passed: 0, failed: 0 };
  const onOutcome = (outcome: TestOutcome) => {
    counts[outcome.passed ? 'passed' : 'failed']++;
    report.test(outcome);
  };
  const times: StageTime[] = [];
  const timed = async (name: string, budgetMinutes: number, work: () => Promise<void>) => {
    const start = performance.now();
    await work();
    times.push({ name, seconds: (performance.now() - start) / 1000, budgetSeconds: 60 * budgetMinutes });
  };
  const needsImage = stages.some(({ lanes }) => lanes.flat().some(({ kind }) => KINDS[kind].needsImage));
  if (needsImage) await timed('image', IMAGE_BUDGET_MINUTES, () => buildCurrentImage(root, io));
  if (stages.some(({ needs32BitImage }) => needs32BitImage))
    await timed('image-i586', SOURCE_BUILD_BUDGET_MINUTES, () => buildCurrentImage(root, io, 'i586'));
  await using lab = new SharedLab(root);
  for (const stage of stages) {
    const [env, failedBefore] = [await lab.use(stage.sharedLab), counts.failed];
    await timed(stage.name, stage.budgetMinutes, () => runLanes(stage, { ...run, env, onOutcome }));
    // A test that has failed may have left jobs or faults behind.
    if (counts.failed > failedBefore) await lab.stop();
  }
  report.stages(times);
  const seconds = times.reduce((sum, time) => sum + time.seconds, 0);
  report.result(counts.passed, counts.failed, seconds);
  if (counts.passed + counts.failed === 0) throw new PlumpError('PLUMP_USAGE', 'no test matches');
  return counts.failed === 0 ? EXIT.done : EXIT.failed;
}

/** Runs the lanes concurrently. When one of them throws, the others are stopped. */
async function runLanes({ lanes }: Stage, context: SuiteContext): Promise<void> {
  const stop = new AbortController();
  const io = { ...context.io, signal: AbortSignal.any([context.io.signal, stop.signal]) };
  const runs = lanes.map(async (lane) => {
    for (const suite of lane) await runSuite(suite, { ...context, io });
  });
  try {
    await Promise.all(runs);
  } catch (error) {
    stop.abort();
    await Promise.allSettled(runs);
    throw error;
  }
}
