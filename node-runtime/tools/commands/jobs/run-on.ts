// Runs one member's job for `plumpos all`.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import type { Io } from '../../../common/cli/verb.ts';
import { asUser, type RunAs } from '../who-runs.ts';

const PLUMPOS = 'plumpos';

/** Runs a command as a job on a member, prefixes each output line with its name, and returns the exit status. */
export async function runOn(
  name: string,
  overlay: string,
  command: readonly string[],
  as: RunAs,
  io: Io,
): Promise<number> {
  const argv = [PLUMPOS, 'run', '--on', overlay, '--no-tty', '--', ...command];
  const { file, args, options } = asUser(as, argv);
  // PLUMPOS_PARENT makes SIGTERM end the job's children too. It applies only if the deputy is our own child.
  const env = { ...process.env, ...options.env, ...(file === PLUMPOS && { PLUMPOS_PARENT: String(process.pid) }) };
  const child = spawn(file, args, { ...options, env, stdio: ['ignore', 'pipe', 'pipe'] });
  const ended = once(child, 'close') as Promise<[number | null]>;
  const end = () => void child.kill('SIGTERM');
  io.signal.addEventListener('abort', end, { once: true });
  if (io.signal.aborted) end();
  const lines = async (from: Readable, say: (line: string) => void) => {
    for await (const line of createInterface({ input: from })) say(`${name}: ${line}`);
  };
  await Promise.all([lines(child.stdout, (line) => io.out(`${line}\n`)), lines(child.stderr, (line) => io.err(line))]);
  const [status] = await ended;
  io.signal.removeEventListener('abort', end);
  if (status !== 0) io.err(`${name}: ended with ${status ?? 'a signal'}`);
  return status ?? 1;
}
