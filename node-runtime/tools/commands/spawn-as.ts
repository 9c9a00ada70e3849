// Starts the processes of `plumpos stress` and `plumpos prove` as the user who runs their jobs.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { asUser, type RunAs } from './who-runs.ts';

const COMMAND_TIMEOUT_MS = 60_000;
/** A process that survives SIGTERM for this long is killed. */
const KILL_GRACE_MS = 10_000;

interface SpawnChoices {
  /** The process gets a group of its own, which Ctrl-C does not reach. */
  readonly detached?: boolean;
  /** Whether it gets this variable. */
  readonly keeps?: (name: string) => boolean;
}

/** The user's defaults for `plumpos run` could limit, lock or misplace a test's job. */
export const WITHOUT_DEFAULTS: SpawnChoices = { keeps: (name) => !name.startsWith('PLUMPOS_') };

export interface Outcome {
  /** The exit status, or the name of the signal that ended the process. */
  readonly status: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

export function spawnAs(
  as: RunAs,
  argv: readonly string[],
  { detached = false, keeps = () => true }: SpawnChoices = {},
): ChildProcessWithoutNullStreams {
  const { file, args, options } = asUser(as, argv);
  const variables = Object.entries(options.env ?? process.env).filter(([name]) => keeps(name));
  return spawn(file, args, { ...options, env: Object.fromEntries(variables), cwd: '/', detached });
}

/** Kills the group of a detached process, because the deputy may be a child of runuser. */
export function killGroup({ pid }: ChildProcessWithoutNullStreams): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // It has just ended.
  }
}

/** Runs a command without input to its end. `stop` terminates it. @throws Error if it cannot be started */
export async function runToEnd(
  as: RunAs,
  argv: readonly string[],
  stop: AbortSignal,
  choices?: SpawnChoices,
): Promise<Outcome> {
  stop.throwIfAborted();
  const child = spawnAs(as, argv, choices);
  let kill: NodeJS.Timeout | undefined;
  const terminate = () => {
    child.kill('SIGTERM');
    kill = setTimeout(() => child.kill('SIGKILL'), KILL_GRACE_MS);
  };
  child.stdin.on('error', () => {}).end();
  stop.addEventListener('abort', terminate, { once: true });
  try {
    const closed = once(child, 'close') as Promise<[number | null, string]>;
    const [[status, signal], stdout, stderr] = await Promise.all([closed, text(child.stdout), text(child.stderr)]);
    return { status: status ?? signal, stdout, stderr: stderr.trim() };
  } finally {
    stop.removeEventListener('abort', terminate);
    clearTimeout(kill);
  }
}

/** Runs a command that must succeed, and returns its output. @throws Error with the command's own message */
export async function runAs(
  as: RunAs,
  argv: readonly string[],
  stop: AbortSignal = AbortSignal.timeout(COMMAND_TIMEOUT_MS),
): Promise<string> {
  const { status, stdout, stderr } = await runToEnd(as, argv, stop);
  if (status === 0) return stdout;
  throw new Error(stop.aborted ? `${argv[0]} timed out` : stderr || `${argv[0]} ended with ${status}`);
}

/** A wrong `--user` would otherwise show as a failure of every job. @throws PlumpError PLUMP_DENIED */
export async function checkUser(as: RunAs): Promise<void> {
  if (typeof as !== 'object') return;
  const refusal = (why: string) => new PlumpError('PLUMP_DENIED', `cannot run the test as ${as.user}: ${why}`);
  if (process.getuid?.() !== 0) throw refusal('only root can use --user');
  const uid = await runAs(as, ['id', '-u']).catch((error: unknown) => Promise.reject(refusal(messageOf(error))));
  if (Number(uid) === 0) throw refusal("root's programs stay at home");
}
