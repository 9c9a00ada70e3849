// Runs the shim, the C program that launches, inspects, dumps and restores jobs.
import { spawn } from 'node:child_process';
import type { Duplex } from 'node:stream';
import { PlumpError } from '../base/errors.ts';
import { SHIM } from './native-program.ts';

/** One `key=value` record of the shim's input. Values are byte strings (latin1). */
export type ShimRecord = readonly [key: string, value: string];

const MAX_OUTPUT = 4 * 2 ** 20;
const OUTPUT_GRACE_MS = 1000;

/**
 * How long CRIU gets to abort a dump by itself after its channel is closed. CRIU temporarily changes the registers and
 * code of the tasks, and only CRIU can undo that. If it takes longer, it is blocked.
 */
export const GIVE_UP_MS = 10_000;

/** The shim's exit status (undefined if a signal killed it) and its output. */
export interface ShimEnd {
  readonly status: number | undefined;
  readonly out: string;
  readonly err: string;
}

/** One invocation of the shim. */
export interface ShimCall {
  readonly args: readonly string[];
  readonly records?: readonly ShimRecord[];
  /** Standard input, for subcommands that take no records. */
  readonly input?: string;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /** Receives a duplex stream to the shim's descriptor 3, and `alive`, which restarts the timeout. */
  readonly channel?: (stream: Duplex, alive: () => void) => void;
  /** Receives standard output as it arrives. */
  readonly heard?: (text: string) => void;
  /** Replaces the installed shim. */
  readonly program?: string;
}

/**
 * Runs the shim until it exits. It is killed after the timeout or when `signal` aborts. The caller must clean up what
 * it has started by then, such as CRIU's children in the job's cgroup. If the call has a `channel`, an abort closes that
 * instead, and the kill follows after {@link GIVE_UP_MS}.
 */
export function runShim({
  args,
  records = [],
  input = '',
  timeoutMs,
  signal,
  channel,
  heard,
  program = SHIM,
}: ShimCall): Promise<ShimEnd> {
  return new Promise((resolve, reject) => {
    const env = { PATH: process.env['PATH'] ?? '' };
    const extraStdio = channel ? (['pipe'] as const) : [];
    const child = spawn(program, [...args], { stdio: ['pipe', 'pipe', 'pipe', ...extraStdio], cwd: '/', env });
    const kill = () => void child.kill('SIGKILL');
    // If the shim fails or is killed, its children may hang and keep its output open.
    const hangUp = () => [child.stdout, child.stderr].forEach((stream) => void stream.destroy());
    child.once('exit', (status) => status !== 0 && setTimeout(hangUp, OUTPUT_GRACE_MS).unref());
    let timer = setTimeout(kill, timeoutMs);
    channel?.(child.stdio[3] as Duplex, () => timer.refresh());
    const abort = () => {
      if (!channel) return kill();
      child.stdio[3]?.destroy();
      clearTimeout(timer);
      timer = setTimeout(kill, GIVE_UP_MS);
    };
    signal?.addEventListener('abort', abort, { once: true });
    if (signal?.aborted) abort();
    const output = { out: '', err: '' };
    const collect = (name: 'out' | 'err') => (chunk: string) => {
      if (output[name].length < MAX_OUTPUT) output[name] += chunk;
    };
    child.stdout.setEncoding('latin1').on('data', collect('out'));
    if (heard) child.stdout.on('data', heard);
    child.stderr.setEncoding('latin1').on('data', collect('err'));
    const done = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    };
    child.on('error', (cause) => {
      done();
      reject(new PlumpError('PLUMP_SYSTEM', `cannot start ${program}: ${cause.message}`, { cause }));
    });
    child.on('close', (status) => {
      done();
      resolve({ status: status ?? undefined, ...output });
    });
    child.stdin.on('error', () => {});
    child.stdin.end(Buffer.from(input + records.map(([key, value]) => `${key}=${value}\0`).join(''), 'latin1'));
  });
}
