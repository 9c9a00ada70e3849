// Runs the build steps and shows their progress as an animated list, plain lines or JSON.
import { Listr, type ListrTask } from 'listr2';
import type { Io } from '#runtime/common/cli/verb.ts';
import { type Ordered, orderSteps, type StepRuns } from './step-order.ts';

/** The messages that a running step can send. */
export interface StepReport {
  /** Reports the current activity. A terminal shows it while the step runs; other outputs get a separate line. */
  notice(text: string): void;
  /** Reports something that the user should still see when the build has finished. */
  warn(text: string): void;
}

/** `title` starts with a present participle. `run` returns why the step had to run, or undefined for a cache hit. */
export interface Step extends Ordered<Step> {
  readonly title: string;
  run(report: StepReport): Promise<string | undefined>;
}

/** @param warning the text alone, if the line is a warning */
type Log = (line: string, warning?: string) => void;

/** An animated list for terminals, plain lines for other outputs, or one JSON object per line for programs. */
export type ProgressStyle = 'moving' | 'plain' | 'json';

/**
 * Runs independent steps at the same time. The first error stops the build, and is rethrown when no step runs any more.
 * @param stop makes the running steps end soon
 */
export async function runSteps(
  steps: readonly Step[],
  style: ProgressStyle,
  io: Io,
  log: Log,
  stop: () => void,
): Promise<void> {
  const runs = orderSteps(steps, stop);
  if (style === 'moving') await runAnimated(steps, runs, io, log);
  else await Promise.allSettled(steps.map((step) => runs.run(step, () => runPlain(step, style, io, log))));
  await runs.finished();
}

type Emit = (event: 'step' | 'notice' | 'warning', text: string) => void;

/** Runs a step and reports its outcome and duration. */
async function runStep(step: Step, io: Io, log: Log, show: Emit): Promise<string> {
  const emit: Emit = (event, text) => {
    log(`${event} ${step.title}: ${text}`, event === 'warning' ? text : undefined);
    show(event, text);
  };
  const startMs = performance.now();
  const why = await step.run({ notice: (text) => emit('notice', text), warn: (text) => emit('warning', text) });
  io.signal.throwIfAborted();
  emit('step', `${why ?? 'cached'}, ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
  return why ?? 'cached';
}

async function runPlain(step: Step, style: ProgressStyle, io: Io, log: Log): Promise<void> {
  await runStep(step, io, log, (event, text) => {
    if (style === 'json') io.out(`${JSON.stringify({ event, step: step.title, text })}\n`);
    else io.err(event === 'step' ? `- ${step.title} (${text})` : `  ${event === 'warning' ? 'warning: ' : ''}${text}`);
  });
}

async function runAnimated(steps: readonly Step[], runs: StepRuns<Step>, io: Io, log: Log): Promise<void> {
  const warnings: string[] = [];
  const tasks = steps.map(
    (step): ListrTask => ({
      title: `${step.title} (waiting)`,
      task: async (_, task) => {
        const work = async () => {
          task.title = step.title;
          const why = await runStep(step, io, log, (event, text) => {
            if (event === 'notice') task.output = text;
            if (event === 'warning') warnings.push(text);
          });
          task.title = `${step.title} (${why})`;
        };
        if ((await runs.run(step, work)) === 'stopped') task.skip(`${step.title} (stopped)`);
      },
    }),
  );
  await new Listr(tasks, {
    concurrent: true,
    exitOnError: false,
    registerSignalListeners: false,
    rendererOptions: { collapseErrors: false, showErrorMessage: false },
  }).run();
  // Print the warnings after the list has stopped redrawing.
  for (const text of warnings) io.err(`warning: ${text}`);
}
