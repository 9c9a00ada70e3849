// Command-line scaffolding that the soak tests share: entry point, progress log and final report.
import { runProgram } from '#runtime/common/cli/cli.ts';
import type { Io, Verb } from '#runtime/common/cli/verb.ts';
import { VERSION } from '#runtime/common/base/version.ts';
import { scriptIo } from '../../helpers/common/script-io.ts';

/** Runs `soak NAME` with this process's arguments and exits with its status. */
export async function runSoak(verb: Verb): Promise<never> {
  const program = { verbs: [verb], examples: [], version: VERSION };
  process.exit(await runProgram(program, [verb.name, ...process.argv.slice(2)], abortableIo()));
}

/** Returns a function that gives the seconds elapsed since this call. */
export function stopwatch(): () => number {
  const startMs = performance.now();
  return () => (performance.now() - startMs) / 1000;
}

/** Returns a logger that prefixes each line on stderr with the elapsed seconds. */
export function progressLog(io: Io): { readonly seconds: () => number; readonly say: (text: string) => void } {
  const seconds = stopwatch();
  return { seconds, say: (text) => io.err(`${seconds().toFixed(0).padStart(5)} s  ${text}`) };
}

/** Runs the work and prints its report, even if the work throws or is interrupted. */
export async function runAndReport<T>(
  work: () => Promise<void>,
  { report, print }: { readonly report: () => T; readonly print: (report: T) => void },
): Promise<T> {
  let result: T;
  try {
    await work();
  } finally {
    result = report();
    print(result);
  }
  return result;
}

/**
 * Turns every termination signal into an abort. Ctrl-C arrives twice, from the terminal and from `plumpos soak`, and
 * the second one must not kill this process before it has shut the lab down.
 */
function abortableIo(): Io {
  const stop = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, () => stop.abort());
  return scriptIo(stop.signal);
}
