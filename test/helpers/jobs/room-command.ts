// Runs shell commands as a given user and collects their output, for the integration test rigs.

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { buffer } from 'node:stream/consumers';

export interface Ended {
  readonly status: number | string;
  readonly stdout: Buffer;
  readonly stderr: string;
}

/** Returns a command line that runs a shell command as `uid`, without supplementary groups. */
export function asUser(uid: number, command: string): string[] {
  return ['setpriv', `--reuid=${uid}`, `--regid=${uid}`, '--clear-groups', 'sh', '-c', command];
}

/** Writes the input to a child process, and collects its output until it exits. */
export async function endOf(child: ChildProcess, input: string | Buffer): Promise<Ended> {
  child.stdin?.on('error', () => {}).end(input);
  const [stdout, stderr, [code, signal]] = await Promise.all([
    buffer(child.stdout as NonNullable<ChildProcess['stdout']>),
    buffer(child.stderr as NonNullable<ChildProcess['stderr']>),
    once(child, 'close') as Promise<[number | null, string | null]>,
  ]);
  return { status: code ?? signal ?? '', stdout, stderr: `${stderr}` };
}
