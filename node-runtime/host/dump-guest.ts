// The source's `dump` and `send` steps: checkpoints a guest with CRIU and sends its images to the target.
import { closeSync, openSync, readdirSync, readFileSync, readSync, statSync } from 'node:fs';
import { sleep } from '../base/clock.ts';
import { PlumpError } from '../base/errors.ts';
import { dumpExternals } from './core/job-mounts.ts';
import type { DumpRecord, ImageTarget } from '../model/guest.ts';
import type { SendImages } from '../model/guest-ops.ts';
import { encodeFiles, type StreamedFile } from '../criu/wire/image-stream.ts';
import { dumpArgs } from '../criu/criu-args.ts';
import { readFrozenMs } from '../criu/dump-statistics.ts';
import { keepWipeOnFork } from '../criu/keep-wipe-on-fork.ts';
import { summarizeErrors } from '../criu/log-errors.ts';
import { mountImageTmpfs, removeMounts } from './linux/guest-dev.ts';
import { nameSharedFiles } from './linux/shared-files.ts';
import { runShim, type ShimEnd } from '../linux/shim.ts';
import { namespaceInode, readHeldPaths } from '../linux/task-facts.ts';
import { flushGuest } from './flush-guest.ts';
import type { Guest } from './guest.ts';
import { readLocks } from './guest-locks.ts';
import { PageSender } from './page-sender.ts';
import { insideStopped, isStopped, tasksOf, untilStopped } from './quiesce-guest.ts';

/** CRIU is killed if it produces no memory pages for this long. */
const DUMP_IDLE_TIMEOUT_MS = 120_000;
/** Space for copies of deleted open files and CRIU's metadata, on top of the guest's memory, which bounds the rest. */
const EXTRA_IMAGE_BYTES = 256 * 2 ** 20;
const FREEZE_TIMEOUT_MS = 1000;
const POLL_INTERVAL_MS = 5;
const CHUNK_BYTES = 256 * 1024;

/** The target and the host services that a dump needs. */
export interface DumpOptions {
  readonly to: ImageTarget;
  readonly send: SendImages;
  /** Returns a reason if this host lacks memory for the images. Writing them would make the OOM killer kill the job. */
  imageMemoryShortage(): string | undefined;
}

/** The `dump` step: checkpoints the job, streams its memory to the target and leaves its tasks stopped. */
export async function dumpGuest(guest: Guest, options: DumpOptions): Promise<DumpRecord> {
  if (guest.record.state === 'dumped' && guest.record.dump) return guest.record.dump;
  const shortage = options.imageMemoryShortage();
  if (shortage !== undefined) throw new PlumpError('PLUMP_REFUSED', shortage);
  const { paths, names, spec } = guest;
  guest.update({ state: 'dumping' });
  removeMounts([paths.images]);
  mountImageTmpfs(paths.images, guest.cgroup.memoryBytes + EXTRA_IMAGE_BYTES);
  const request = {
    pid: guest.record.pid ?? 0,
    images: paths.images,
    externals: dumpExternals(spec),
    netInode: guest.address === undefined ? undefined : namespaceInode(names.namespace),
    atHome: spec.nfs === undefined,
  };
  const { signal } = guest.stop;
  const groups = spec.user.groups.map((group) => ['group', String(group)] as const);
  await restopWithSigstop(guest);
  await nameSharedFiles(guest.cgroup.pids());
  const memory = new PageSender(guest, options);
  const end = await guest.cgroup.boosted(guest.limits, () =>
    runShim({
      args: ['criu', '--', guest.context.criu(), ...dumpArgs(request)],
      records: [...groups, ['uid', String(spec.user.uid)], ['gid', String(spec.user.gid)]],
      timeoutMs: DUMP_IDLE_TIMEOUT_MS,
      signal,
      channel: (stream, alive) => memory.begin(stream, alive),
    }),
  );
  const memoryBytes = await memory.ended(end.status === 0).finally(() => signal.throwIfAborted());
  if (end.status !== 0)
    throw new PlumpError('PLUMP_REFUSED', `CRIU cannot dump the job: ${whyFailed(end, `${paths.images}/dump.log`)}`);
  await keepWipeOnFork(paths.images, tasksOf(guest));
  const dump = await recordOf(guest, memoryBytes);
  await flushGuest(guest);
  // A task that is frozen first would not take its pending SIGSTOP.
  await untilStopped(guest);
  // The new copy starts before this one is killed, so a stray SIGCONT must not be able to continue this one.
  guest.cgroup.freeze();
  guest.update({ state: 'dumped', images: true, dump, target: options.to.overlay });
  return dump;
}

/**
 * CRIU supports only tasks that were stopped by SIGSTOP. Tasks that were stopped by ^Z are therefore continued and
 * stopped again, while the cgroup is frozen so that the job does not notice.
 */
async function restopWithSigstop(guest: Guest): Promise<void> {
  const { cgroup, context } = guest;
  const stopped = tasksOf(guest).filter(isStopped);
  if (stopped.length === 0) return;
  cgroup.freeze();
  try {
    for (let waited = 0; !cgroup.isFrozen && waited < FREEZE_TIMEOUT_MS; waited += POLL_INTERVAL_MS)
      await sleep(context.clock, POLL_INTERVAL_MS);
    if (!cgroup.isFrozen) return;
    for (const { hostPid } of stopped)
      for (const signal of ['SIGCONT', 'SIGSTOP'] as const) process.kill(hostPid, signal);
  } finally {
    cgroup.thaw();
  }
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

async function recordOf(guest: Guest, memoryBytes: number): Promise<DumpRecord> {
  const tasks = tasksOf(guest);
  const { stopped } = guest.record;
  return {
    quiet: { stopped: insideStopped(guest), locks: await readLocks(guest) },
    bytes: imageFiles(guest).reduce((sum, file) => sum + file.size, memoryBytes),
    frozenMs: readFrozenMs(guest.paths.images),
    tasks: tasks.map((task) => ({
      pid: task.pid,
      name: task.name,
      stopped: isStopped(task) && stopped.includes(task.hostPid),
      files: readHeldPaths(task.hostPid),
    })),
  };
}

/** The `send` step: sends the remaining images and the exact shim executable that PID 1 runs. */
export async function sendGuest(guest: Guest, to: ImageTarget, send: SendImages): Promise<void> {
  if (!guest.record.images)
    throw new PlumpError('PLUMP_REFUSED', `cannot send job ${guest.ref.id}: it has not been dumped`);
  guest.update({ sent: true });
  await send(guest.ref, to, 'rest', encodeFiles(imageFiles(guest)));
}

/** Reads synchronously, because the images are on a tmpfs. */
async function* readChunks(path: string): AsyncGenerator<Uint8Array> {
  const file = openSync(path, 'r');
  try {
    for (;;) {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      const length = readSync(file, chunk);
      if (length === 0) return;
      yield chunk.subarray(0, length);
    }
  } finally {
    closeSync(file);
  }
}

function imageFiles({ paths }: Guest): StreamedFile[] {
  const file = (name: string, path: string): StreamedFile => ({
    name,
    size: statSync(path).size,
    content: () => readChunks(path),
  });
  const images = readdirSync(paths.images).filter((name) => name.endsWith('.img'));
  return [file('init', paths.init), ...images.map((name) => file(name, `${paths.images}/${name}`))];
}
