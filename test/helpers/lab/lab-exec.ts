// Runs a program on a lab machine as `plumpos lab exec` does, but from this process. Starting Node.js takes longer than
// most test commands and uses CPU time that the machines need.

import { text } from 'node:stream/consumers';
import { attachLab } from '#builder/lab/control/control-client.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';

/** The exit status and output of a program. */
export interface Ended {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface LabProgram {
  /** The lab directory. */
  readonly folder: string;
  readonly machine: string;
  readonly argv: readonly string[];
  readonly seconds: number;
  readonly signal?: AbortSignal | undefined;
}

export async function labExec({ folder, machine, argv, seconds, signal }: LabProgram): Promise<Ended> {
  signal?.throwIfAborted();
  const errors: Buffer[] = [];
  try {
    const request = { verb: 'exec', name: machine, argv, tty: false, seconds } as const;
    const session = await attachLab(folder, request, (chunk) => void errors.push(chunk));
    const stop = () => session.destroy();
    signal?.addEventListener('abort', stop, { once: true });
    try {
      session.end();
      const [stdout, status] = await Promise.all([text(session), session.exited]);
      return { status, stdout, stderr: Buffer.concat(errors).toString() };
    } finally {
      signal?.removeEventListener('abort', stop);
      session.destroy();
    }
  } catch (error) {
    signal?.throwIfAborted();
    if (!(error instanceof PlumpError)) throw error;
    return { status: error.exitCode, stdout: '', stderr: `plumpos: ${error.message}\n` };
  }
}
