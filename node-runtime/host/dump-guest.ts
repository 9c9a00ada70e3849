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
import { insideStopped, isStopped, tasksOf } from './quiesce-guest.ts';

/** Without any more memory of it. */
const DUMP_MS = 120_000;
/** At most, beside what its memory takes, which bounds what it shares: copies of open files without a name, and CRIU's own tables. */
const MORE_BYTES = 256 * 2 ** 20;
const FREEZE_MS = 1000;
const POLL_INTERVAL_MS = 5;
const PIECE_BYTES = 256 * 1024;

/** What a dump is made with. */
export interface DumpOptions {
  /** Where the memory goes. */
  readonly to: ImageTarget;
  readonly send: SendImages;
  /** Why this host has no room for the other images. Made all the same they would have the kernel kill the largest: the job. */
  imagesLackRoom(): string | undefined;
}

/** f7 step 4: images of the whole job, its memory's straight to the target; its tasks stand still from then on. */
export async function dumpGuest(guest: Guest, ways: DumpOptions): Promise<DumpRecord> {
  if (guest.record.state === 'dumped' && guest.record.dump) return guest.record.dump;
  const lack = ways.imagesLackRoom();
  if (lack !== undefined) throw new PlumpError('PLUMP_REFUSED', lack);
  const { paths, names, spec } = guest;
  guest.note({ state: 'dumping' });
  removeMounts([paths.images]);
  mountImageTmpfs(paths.images, guest.cgroup.memoryBytes + MORE_BYTES);
  const request = {
    pid: guest.record.pid ?? 0,
    images: paths.images,
    externals: dumpExternals(spec),
    netInode: guest.address === undefined ? undefined : namespaceInode(names.namespace),
    atHome: spec.nfs === undefined,
  };
  const { signal } = guest.stop;
  const groups = spec.user.groups.map((group) => ['group', String(group)] as const);
  await stopAnew(guest);
  await nameSharedFiles(guest.cgroup.pids());
  const memory = new PageSender(guest, ways);
  const end = await runShim({
    args: ['restore', '--', guest.world.criu(), ...dumpArgs(request)],
    records: [...groups, ['uid', String(spec.user.uid)], ['gid', String(spec.user.gid)]],
    timeoutMs: DUMP_MS,
    signal,
    channel: (stream, alive) => memory.begin(stream, alive),
  });
  const memoryBytes = await memory.ended(end.status === 0).finally(() => signal.throwIfAborted());
  if (end.status !== 0)
    throw new PlumpError('PLUMP_REFUSED', `CRIU cannot dump the job: ${whyFailed(end, `${paths.images}/dump.log`)}`);
  await keepWipeOnFork(paths.images, tasksOf(guest));
  const dump = await recordOf(guest, memoryBytes);
  await flushGuest(guest);
  guest.note({ state: 'dumped', images: true, dump, target: ways.to.overlay });
  return dump;
}

/** CRIU knows tasks that SIGSTOP has stopped, and no others: what ^Z has stopped is stopped anew, while nobody in the job can see it. */
async function stopAnew(guest: Guest): Promise<void> {
  const { cgroup, world } = guest;
  const stopped = tasksOf(guest).filter(isStopped);
  if (stopped.length === 0) return;
  cgroup.freeze();
  try {
    for (let waited = 0; !cgroup.isFrozen && waited < FREEZE_MS; waited += POLL_INTERVAL_MS)
      await sleep(world.clock, POLL_INTERVAL_MS);
    if (!cgroup.isFrozen) return;
    for (const { hostPid } of stopped)
      for (const signal of ['SIGCONT', 'SIGSTOP'] as const) process.kill(hostPid, signal);
  } finally {
    cgroup.thaw();
  }
}

/** Why a CRIU that wrote this log did not come to its end, in one line. */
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

/** f7 step 6: the other images, and the very program of pid 1. */
export async function sendGuest(guest: Guest, to: ImageTarget, send: SendImages): Promise<void> {
  if (!guest.record.images)
    throw new PlumpError('PLUMP_REFUSED', `cannot send job ${guest.ref.id}: it has not been dumped`);
  guest.note({ sent: true });
  await send(guest.ref, to, 'rest', encodeFiles(imageFiles(guest)));
}

/** Images lie in memory: nothing is waited for. */
async function* piecesOf(at: string): AsyncGenerator<Uint8Array> {
  const file = openSync(at, 'r');
  try {
    for (;;) {
      const piece = Buffer.allocUnsafe(PIECE_BYTES);
      const length = readSync(file, piece);
      if (length === 0) return;
      yield piece.subarray(0, length);
    }
  } finally {
    closeSync(file);
  }
}

function imageFiles({ paths }: Guest): StreamedFile[] {
  const file = (name: string, at: string): StreamedFile => ({
    name,
    size: statSync(at).size,
    content: () => piecesOf(at),
  });
  const images = readdirSync(paths.images).filter((name) => name.endsWith('.img'));
  return [file('init', paths.init), ...images.map((name) => file(name, `${paths.images}/${name}`))];
}
