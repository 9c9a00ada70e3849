// Runs the ava test runner, streams its results and detects hangs.
import path from 'node:path';
import { execa } from 'execa';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { endsWithUs } from './ends-with-us.ts';
import { TapReader, type TapResult } from '../formats/tap.ts';

/** A running ava process. */
export interface RunningAva {
  readonly lines: AsyncIterable<string>;
  /** Waits for the exit status or signal, and returns it with the standard error output. */
  ended(): Promise<{ readonly status: number | string; readonly stderr: string }>;
  stop(): void;
}

/** Starts ava in the repository with these arguments. */
export type StartAva = (args: readonly string[]) => RunningAva;

/** Which tests ava runs, and how. */
export interface AvaRun {
  /** Paths relative to the repository. */
  readonly files: readonly string[];
  /** Run only the tests whose title contains this text. */
  readonly match?: string | undefined;
  /** How many test files run at the same time. */
  readonly concurrency: number;
  /** A run that prints nothing for this long is considered hung. */
  readonly hangMinutes: number;
  readonly signal: AbortSignal;
  readonly start: StartAva;
  onResult(result: TapResult): void;
}

/**
 * Runs test files with ava and reports each result as it arrives.
 * @returns a text for each failure that belongs to no test, such as a file that did not load or an early exit.
 * @throws PlumpError PLUMP_STOPPED if the signal was aborted.
 */
export async function runAva(run: AvaRun): Promise<readonly string[]> {
  let failures = 0;
  const reader = new TapReader((result) => {
    if (!result.passed) failures++;
    run.onResult(result);
  });
  // ava's timeout is longer than ours, because its TAP reporter crashes when it expires.
  const args = ['--tap', `--concurrency=${run.concurrency}`, `--timeout=${2 * run.hangMinutes}m`];
  if (run.match !== undefined) args.push(`--match=*${run.match}*`);
  const ava = run.start([...args, ...run.files]);
  let hung = false;
  const hangTimer = setTimeout(() => {
    hung = true;
    ava.stop();
  }, run.hangMinutes * 60_000);
  // ava prints a test's output in one burst, so a short pause means that the result is complete.
  const pause = setTimeout(() => reader.pause(), PAUSE_MS);
  for await (const line of ava.lines) {
    hangTimer.refresh();
    pause.refresh();
    reader.line(line);
  }
  clearTimeout(hangTimer);
  clearTimeout(pause);
  reader.end();
  const { status, stderr } = await ava.ended();
  if (run.signal.aborted) throw new PlumpError('PLUMP_STOPPED', 'stopped');
  if (hung)
    return [`ava timed out: no output for ${run.hangMinutes} minutes after '${reader.last}'\n${stderr.slice(-2000)}`];
  // ava also exits with 1 if no title matches.
  const isExplained = failures > 0 || (run.match !== undefined && reader.planned === 0);
  if (status === 0 || (isExplained && reader.planned !== undefined)) return [];
  return [`ava exited with ${status}: ${stderr.slice(-2000)}`];
}

const PAUSE_MS = 200;
/** The time allowed for reading ava's remaining output after it has exited. */
const OUTPUT_GRACE_MS = 10_000;

/** Returns the directory that contains ava and the pinned Node.js. */
export function avaFolder(root: string): string {
  return path.join(root, 'node_modules/.bin');
}

/** Without the compile cache, each test file would strip the types of all its imports again. */
export function avaEnvironment(root: string): Readonly<Record<string, string>> {
  return { NO_COLOR: '1', NODE_COMPILE_CACHE: path.join(root, 'node_modules/.cache/compiled') };
}

/** Starts ava on this machine with the pinned Node.js. */
export function localAva(root: string, signal: AbortSignal, env: Readonly<Record<string, string>> = {}): StartAva {
  return (avaArgs) => {
    const bin = avaFolder(root);
    const [file, ...args] = endsWithUs([path.join(bin, 'ava'), ...avaArgs], 'TERM');
    const child = execa(file, args, {
      cwd: root,
      reject: false,
      cancelSignal: signal,
      gracefulCancel: false,
      forceKillAfterDelay: 20_000,
      env: { ...env, PATH: `${bin}:${process.env['PATH'] ?? ''}`, ...avaEnvironment(root) },
      buffer: { stdout: false },
    });
    // A process that a test left behind may still hold the pipes open. Do not wait for it.
    child.nodeChildProcess.once('exit', () =>
      setTimeout(() => {
        child.stdout.destroy();
        child.stderr.destroy();
      }, OUTPUT_GRACE_MS).unref(),
    );
    return {
      lines: child.iterable(),
      async ended() {
        const end = await child;
        return { status: end.exitCode ?? end.signal ?? 'an unknown status', stderr: end.stderr };
      },
      stop: () => void child.kill(),
    };
  };
}
