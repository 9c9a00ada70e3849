// Connects the Io interface of commands to the real process.
import { callerIgnores } from './caller.ts';
import type { Io } from './verb.ts';

const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** The other signals that a caller may ignore and that would end or suspend this process. */
const OTHER_SIGNALS = ['SIGQUIT', 'SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGTSTP'] as const;

const stopped = new AbortController();
/** Aborts together with the `signal` of {@link processIo}. It serves waits that have no {@link Io}. */
export const PROCESS_STOPPED = stopped.signal;

/**
 * Returns the {@link Io} of this process. The first signal aborts `signal`, and a second one exits at once. A signal
 * that the caller ignores does nothing.
 */
export function processIo(): Io {
  const stop = new AbortController();
  for (const name of OTHER_SIGNALS) if (callerIgnores(name, process.env)) process.on(name, () => {});
  for (const name of STOP_SIGNALS) {
    const isIgnored = callerIgnores(name, process.env);
    process.on(name, () => {
      if (isIgnored) return;
      if (stop.signal.aborted) process.exit(130);
      stop.abort(new Error(`stopped by ${name}`));
      stopped.abort(stop.signal.reason);
    });
  }
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit(0);
  });
  const plain =
    process.env['NO_COLOR'] !== undefined || process.env['CI'] !== undefined || process.env['TERM'] === 'dumb';
  return {
    out: (text) => void process.stdout.write(text),
    err: (line) => void process.stderr.write(`${line}\n`),
    env: ownEnvironment(),
    cwd: workingDirectory(),
    interactive: process.stderr.isTTY === true && !plain,
    terminal: process.stdout.isTTY === true,
    signal: stop.signal,
  };
}

/** Waits until all output is written or its reader is gone. process.exit discards what a full pipe has not taken. */
export async function printed(): Promise<void> {
  const written = (stream: NodeJS.WriteStream) => new Promise<void>((resolve) => stream.write('', () => resolve()));
  await Promise.all([written(process.stdout), written(process.stderr)]);
}

/** Copies the environment, and keeps PLUMPOS_CALLED from child processes, which are invoked by other names. */
function ownEnvironment(): Io['env'] {
  const env = { ...process.env };
  delete process.env['PLUMPOS_CALLED'];
  return env;
}

/** The working directory may have been deleted. Commands that do not need it must still work. */
function workingDirectory(): string {
  try {
    return process.cwd();
  } catch {
    return '/';
  }
}
