// Runs one dump or pre-dump of a guest, with the agent as CRIU's page server.
import { closeSync, openSync, readFileSync, readSync, statSync } from 'node:fs';
import { dumpArgs, type DumpRequest } from '../../../system/criu/criu-args.ts';
import { summarizeErrors } from '../../../system/criu/log-errors.ts';
import { killStrayCriu } from '../../../system/criu/stray-criu.ts';
import type { StreamedFile } from '../../../system/criu/wire/image-stream.ts';
import type { ShimEnd, ShimStart } from '../../../system/linux/process/shim.ts';
import { namespaceInode } from '../../../system/linux/process/task-facts.ts';
import { dumpExternals } from '../core/job-mounts.ts';
import type { Guest } from '../guest.ts';
import { type PageDestination, PageSender } from './page-sender.ts';

/** CRIU is killed if it produces no memory pages for this long. */
const DUMP_IDLE_TIMEOUT_MS = 120_000;
const CHUNK_BYTES = 256 * 1024;

/** One run of CRIU. `directory` receives its log and all images except those of the memory. */
export interface DumpRun extends PageDestination, Pick<DumpRequest, 'kind' | 'parent'> {
  readonly directory: string;
}

/**
 * Returns the bytes of memory that were sent, and the reason if CRIU failed.
 * @throws the error of the transfer, or the reason why the guest's operation was interrupted
 */
export async function runDump(guest: Guest, run: DumpRun): Promise<{ bytes: number; failure: string | undefined }> {
  const { signal } = guest.stop;
  // A pre-dump releases the tasks before it sends their first page.
  const { sentBytes } = run.progress;
  using _thawed = guest.restraint.thawedFor(() => run.kind === 'dump' || run.progress.sentBytes === sentBytes);
  const memory = new PageSender(run);
  const end = await guest.criu.run({
    ...dumpCommand(guest, run),
    timeoutMs: DUMP_IDLE_TIMEOUT_MS,
    signal,
    channel: (stream, alive) => memory.begin(stream, alive),
  });
  // CRIU forks helpers that sleep until it kills them. If one cannot be killed now, the `resume` step reports that.
  if (end.status === undefined) await killStrayCriu(run.directory, guest.context.clock, 0).catch(() => {});
  const bytes = await memory.ended(end.status === 0).finally(() => signal.throwIfAborted());
  return { bytes, failure: end.status === 0 ? undefined : whyFailed(end, `${run.directory}/dump.log`) };
}

/** Returns the shim's arguments and records for a run of CRIU. */
export function dumpCommand(guest: Guest, run: Pick<DumpRun, 'kind' | 'parent' | 'directory'>): ShimStart {
  const { names, spec } = guest;
  const args = dumpArgs({
    kind: run.kind,
    parent: run.parent,
    pid: guest.record.pid ?? 0,
    images: run.directory,
    externals: dumpExternals(spec),
    netInode: guest.address === undefined ? undefined : namespaceInode(names.namespace),
  });
  const groups = spec.user.groups.map((group) => ['group', String(group)] as const);
  return {
    args: ['criu', '--', guest.context.criu(), ...args],
    records: [...groups, ['uid', String(spec.user.uid)], ['gid', String(spec.user.gid)]],
  };
}

/** Returns one line that says why CRIU failed, preferably from its log file. */
export function whyFailed({ status, err }: ShimEnd, log: string): string {
  if (status === undefined) return 'it was killed or timed out';
  return errorsOf(log) || err || `it ended with status ${status}`;
}

function errorsOf(log: string): string {
  try {
    return summarizeErrors(readFileSync(log, 'latin1'));
  } catch {
    return '';
  }
}

export function streamedFile(name: string, path: string): StreamedFile {
  const { size } = statSync(path);
  return { name, size, content: () => readChunks(path, size) };
}

/**
 * Reads synchronously, because the images are on a tmpfs. Most are tiny, and a large buffer for each would start a full
 * garbage collection during the job's pause. A chunk is valid until the next one is requested.
 */
async function* readChunks(path: string, size: number): AsyncGenerator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(Math.min(size + 1, CHUNK_BYTES));
  const file = openSync(path, 'r');
  try {
    for (let length = readSync(file, buffer); length > 0; length = readSync(file, buffer))
      yield buffer.subarray(0, length);
  } finally {
    closeSync(file);
  }
}
