// Starts the processes of `plumpos stress` as the user who runs its jobs.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { messageOf, PlumpError } from '../../base/errors.ts';
import { asUser, type RunAs } from '../who-runs.ts';

const COMMAND_TIMEOUT_MS = 60_000;

/**
 * The process gets a group of its own, so that Ctrl-C reaches only `plumpos stress`, which then stops its jobs in
 * order. The user's defaults for `plumpos run` are left out, because they could lock or misplace the jobs.
 */
export function spawnAs(as: RunAs, argv: readonly string[]): ChildProcessWithoutNullStreams {
  const { file, args, options } = asUser(as, argv);
  const variables = Object.entries(options.env ?? process.env).filter(([name]) => !name.startsWith('PLUMPOS_'));
  return spawn(file, args, { ...options, env: Object.fromEntries(variables), cwd: '/', detached: true });
}

/** Kills the group, because the deputy may be a child of runuser. */
export function killGroup({ pid }: ChildProcessWithoutNullStreams): void {
  try {
    if (pid !== undefined) process.kill(-pid, 'SIGKILL');
  } catch {
    // It has just ended.
  }
}

/** Runs a short command and returns its output. @throws Error with the command's own message */
export async function runAs(as: RunAs, argv: readonly string[]): Promise<string> {
  const child = spawnAs(as, argv);
  const timeout = setTimeout(() => killGroup(child), COMMAND_TIMEOUT_MS);
  try {
    const [[status], stdout, stderr] = await Promise.all([
      once(child, 'close'),
      text(child.stdout),
      text(child.stderr),
    ]);
    if (status !== 0) throw new Error(stderr.trim() || `${argv[0]} ${status === null ? 'timed out' : 'failed'}`);
    return stdout;
  } finally {
    clearTimeout(timeout);
  }
}

/** A wrong `--user` would otherwise show as a failure of every job. @throws PlumpError PLUMP_DENIED */
export async function checkUser(as: RunAs): Promise<void> {
  if (typeof as !== 'object') return;
  const refusal = (why: string) => new PlumpError('PLUMP_DENIED', `cannot run the test as ${as.user}: ${why}`);
  if (process.getuid?.() !== 0) throw refusal('only root can use --user');
  const uid = await runAs(as, ['id', '-u']).catch((error: unknown) => Promise.reject(refusal(messageOf(error))));
  if (Number(uid) === 0) throw refusal("root's programs stay at home");
}
