// Runs the shim, the C program that launches, inspects, dumps and restores jobs.
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import type { JobUser } from '../../../common/model/job/job-spec.ts';
import type { BulkSocket } from '../net/bulk-socket.ts';
import { SHIM } from './native-program.ts';
import { type Child, spawnChild } from './spawn.ts';

/** One `key=value` record of the shim's input. Values are byte strings (latin1). */
export type ShimRecord = readonly [key: string, value: string];

/** The records that name the user as whom the shim acts. */
export function userRecords({ uid, gid, groups }: JobUser): ShimRecord[] {
  return [['uid', String(uid)], ['gid', String(gid)], ...groups.map((group) => ['group', String(group)] as const)];
}

export function recordsText(records: readonly ShimRecord[]): string {
  return records.map(([key, value]) => `${key}=${value}\0`).join('');
}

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

/** How the shim is started. */
export interface ShimStart {
  readonly args: readonly string[];
  readonly records?: readonly ShimRecord[];
  /** Standard input, for subcommands that take no records. */
  readonly input?: string;
  /** The shim reads what is written to its first stream, in place of the records and the input. */
  readonly isInteractive?: boolean;
  /** Whether the shim gets a socket as its descriptor 3. */
  readonly hasChannel?: boolean;
  /** Replaces the installed shim. */
  readonly program?: string;
}

/** One invocation of the shim. */
export interface ShimCall extends Omit<ShimStart, 'hasChannel' | 'isInteractive'> {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /** Receives a socket to the shim's descriptor 3, which closes when the shim exits, and `alive`, which restarts the timeout. */
  readonly channel?: (stream: BulkSocket, alive: () => void) => void;
  /** Receives standard output as it arrives. */
  readonly heard?: (text: string) => void;
}

/**
 * Runs the shim until it exits. It is killed after the timeout or when `signal` aborts. The caller must clean up what
 * it has started by then, such as CRIU's children in the job's cgroup. If the call has a `channel`, an abort closes that
 * instead, and the kill follows after {@link GIVE_UP_MS}.
 * @param started the shim, if {@link startShim} has already started it for this call
 */
export async function runShim(call: ShimCall, started?: Child): Promise<ShimEnd> {
  const { timeoutMs, signal, channel, heard } = call;
  const child = started ?? startShim({ ...call, hasChannel: channel !== undefined });
  const [stdout, stderr] = child.streams;
  const extra = child.streams[2] as BulkSocket | undefined;
  const kill = () => child.kill();
  // If the shim fails or is killed, its children may hang and keep its output open.
  const hangUp = () => [stdout, stderr].forEach((stream) => void stream?.destroy());
  void child.exited.then(({ status }) => {
    if (status !== 0) setTimeout(hangUp, OUTPUT_GRACE_MS).unref();
    // Nothing is lost, because a dump that succeeds has waited for the answer to its last message.
    extra?.destroy();
  });
  let timer = setTimeout(kill, timeoutMs);
  if (extra) channel?.(extra, () => timer.refresh());
  const abort = () => {
    if (!extra) return kill();
    extra.destroy();
    clearTimeout(timer);
    timer = setTimeout(kill, GIVE_UP_MS);
  };
  signal?.addEventListener('abort', abort, { once: true });
  if (signal?.aborted) abort();
  const output = { out: '', err: '' };
  const collect = (name: 'out' | 'err') => (chunk: string) => {
    if (output[name].length < MAX_OUTPUT) output[name] += chunk;
  };
  stdout?.setEncoding('latin1').on('data', collect('out'));
  if (heard) stdout?.on('data', heard);
  stderr?.setEncoding('latin1').on('data', collect('err'));
  const { status } = await child.closed;
  clearTimeout(timer);
  signal?.removeEventListener('abort', abort);
  return { status, ...output };
}

/** @throws PlumpError PLUMP_SYSTEM */
export function startShim(start: ShimStart): Child {
  const { args, records = [], input = '', hasChannel = false, isInteractive = false, program = SHIM } = start;
  try {
    return spawnChild({
      file: program,
      args,
      env: { PATH: process.env['PATH'] ?? '' },
      cwd: '/',
      input: isInteractive ? undefined : Buffer.from(input + recordsText(records), 'latin1'),
      streams: hasChannel ? 3 : 2,
    });
  } catch (cause) {
    throw new PlumpError('PLUMP_SYSTEM', `cannot start ${program}: ${messageOf(cause)}`, { cause });
  }
}
