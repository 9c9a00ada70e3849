// The source's `dump` and `send` steps: checkpoints a guest with CRIU and sends its images to the target.
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { PlumpError } from '../../../common/base/errors.ts';
import { settleBoth } from '../../../common/base/settle-both.ts';
import type { DumpRecord, ImageTarget } from '../../../common/model/job/guest.ts';
import type { SendImages } from '../../../common/model/job/guest-ops.ts';
import { encodeFiles, type StreamedFile } from '../../../system/criu/wire/image-stream.ts';
import { RESET_ENTRY } from '../../../system/criu/wire/memory-copy.ts';
import { WHOLE_IMAGES } from '../../../system/criu/wire/page-server.ts';
import { fileOf } from '../../../system/criu/wire/pagemap.ts';
import type { PrecopyChain } from '../../../system/criu/wire/precopy-chain.ts';
import { readFrozenMs } from '../../../system/criu/dump-statistics.ts';
import { keepWipeOnFork } from '../../../system/criu/keep-wipe-on-fork.ts';
import { mountImageTmpfs, removeMounts } from '../linux/guest-dev.ts';
import { hugeZeroPages } from '../linux/page-flags.ts';
import { nameSharedFiles } from '../linux/shared-files.ts';
import { baseAfterDump } from './checkpoint-base.ts';
import { dumpCommand, type DumpRun, runDump, streamedFile } from './dump-memory.ts';
import { flushGuest } from '../files/flush-guest.ts';
import type { Guest } from '../guest.ts';
import type { CompleteDump } from '../guest-hook.ts';
import { GUEST_HOOKS } from '../hooks.ts';
import { listHeld } from '../linux/held-files.ts';
import { releaseTasks } from './release-tasks.ts';
import { withMovedPages } from './precopy-layout.ts';
import { relocateGhosts } from './relocate-ghosts.ts';
import { insideStopped, isStopped, tasksOf, untilStopped } from '../tasks/guest-tasks.ts';
import { pollUntil } from '../../../common/base/poll-until.ts';
import type { TaskStatus } from '../../../common/model/job/task.ts';
import type { Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import { Refusal } from '../../../common/model/obstacles/refusal.ts';
import { cantMove } from './cant-move.ts';
import { withSpares } from '../files/spare-files.ts';

/** Space for copies of deleted open files and CRIU's metadata, on top of the guest's memory, which bounds the rest. */
const EXTRA_IMAGE_BYTES = 256 * 2 ** 20;
const FREEZE_TIMEOUT_MS = 1000;
const POLL_INTERVAL_MS = 5;

/** The target and the host services that a dump needs. */
export interface DumpOptions {
  readonly to: ImageTarget;
  readonly send: SendImages;
  /** Returns a reason if this host lacks memory for the images. Writing them would make the OOM killer kill the job. */
  imageMemoryShortage(): Obstacle | undefined;
}

/** The `dump` step: checkpoints the job, streams its memory to the target and leaves its tasks stopped. */
export async function dumpGuest(guest: Guest, options: DumpOptions): Promise<DumpRecord> {
  if (guest.life.admit('dump') === 'done' && guest.record.dump) return guest.record.dump;
  const shortage = options.imageMemoryShortage();
  if (shortage !== undefined) throw new Refusal([shortage]);
  const { paths } = guest;
  guest.life.beginDump();
  removeMounts([paths.images]);
  mountImageTmpfs(paths.images, guest.cgroup.memoryBytes + EXTRA_IMAGE_BYTES);
  const completions = await beforeDump(guest, options.to);
  await nameSharedFiles(guest.cgroup.pids());
  const memoryBytes = await dumpMemory(guest, options);
  const isCheckpoint = options.to.checkpoint !== undefined;
  // The flush mostly waits for home.
  const flushing = flushGuest(guest, guest.cgroup.pids());
  const [locks, images] = await settleBoth(flushing, completeImages(guest, memoryBytes, completions));
  // Such a checkpoint could only lead to a failure, and would replace a good one.
  if (isCheckpoint && locks.unsaved !== undefined)
    throw new PlumpError('PLUMP_REFUSED', 'the job cannot be saved: its home has refused a write');
  const dump = isCheckpoint ? await withSpares(guest, { ...images, ...locks }) : { ...images, ...locks };
  // A task that is frozen first would not take its pending SIGSTOP.
  await untilStopped(guest);
  // The new copy starts before this one is killed, so a stray SIGCONT must not be able to continue this one.
  guest.cgroup.freeze();
  guest.life.dumped(dump, isCheckpoint ? undefined : options.to.overlay);
  return dump;
}

/** Returns what the hooks have to do once the images are complete. */
async function beforeDump(guest: Guest, to: ImageTarget): Promise<CompleteDump[]> {
  const areStopped = await releaseTasks(guest);
  await restopWithSigstop(guest, ({ hostPid }) => !areStopped || guest.record.stopped.includes(hostPid));
  const completions: CompleteDump[] = [];
  for (const hook of GUEST_HOOKS) if (hook.beforeDump) completions.push(await hook.beforeDump(guest, to));
  return completions;
}

async function completeImages(guest: Guest, memoryBytes: number, completions: CompleteDump[]): Promise<DumpRecord> {
  // The job has run since home asked for its obstacles.
  const obstacles = await cantMove(guest, { isDumped: true });
  if (obstacles.length > 0) throw new Refusal(obstacles);
  await relocateGhosts(guest);
  await keepWipeOnFork(guest.paths.images, tasksOf(guest));
  let dump = await recordOf(guest, memoryBytes);
  for (const complete of completions) dump = await complete(dump);
  return dump;
}

/** Loads CRIU for the `dump` step while the job still runs. @param round the pre-copy's round that it builds on */
export function loadCriuForDump(guest: Guest, round: number | undefined): Promise<void> {
  return guest.criu.start({ ...dumpCommand(guest, finalRun(guest, round)), hasChannel: true });
}

function finalRun({ paths }: Guest, round: number | undefined): Pick<DumpRun, 'kind' | 'directory' | 'parent'> {
  const parent = round === undefined ? undefined : path.relative(paths.images, `${paths.rounds}/${round}`);
  return { kind: 'dump', directory: paths.images, parent };
}

/** Runs CRIU, and returns the size of the memory images on the target. */
async function dumpMemory(guest: Guest, { to, send }: DumpOptions): Promise<number> {
  const departure = guest.departureTo(to);
  const parentRound = to.rounds === departure.parentRound ? to.rounds : undefined;
  const chain = parentRound === undefined ? undefined : departure.chain;
  // The dump resets the dirty bits, so a repeated one cannot use the chain.
  departure.chain = undefined;
  departure.isIncremental = chain !== undefined;
  const run: DumpRun = {
    ...finalRun(guest, parentRound),
    layout: chain ? withMovedPages(guest, changesOnly(guest, chain)) : WHOLE_IMAGES,
    send: (images) => send(guest.ref, to, 'memory', encodeFiles(chain ? images : afterReset(images))),
    progress: departure,
  };
  const { bytes, failure } = await guest.cgroup.boosted(guest.limits, () => runDump(guest, run));
  if (failure !== undefined) throw new PlumpError('PLUMP_REFUSED', `CRIU cannot dump the job: ${failure}`);
  if (to.checkpoint !== undefined) {
    // Every checkpoint ends like an aborted migration, which must not count against the pre-copy.
    departure.isIncremental = false;
    guest.hasFailedPrecopy = false;
    guest.base = chain && baseAfterDump(guest.paths, to.token, chain);
  }
  return chain ? chain.storedBytes + bytes - chain.lastSentBytes : bytes;
}

function changesOnly(guest: Guest, chain: PrecopyChain): DumpRun['layout'] {
  let hostPids: ReadonlyMap<number, number> | undefined;
  return chain.final((pid, clean) => {
    // The tasks are listed only now, when CRIU has frozen them.
    hostPids ??= new Map(tasksOf(guest).map((task) => [task.pid, task.hostPid]));
    return clean.length === 0 ? [] : hugeZeroPages(hostPids.get(pid) ?? 0, clean);
  });
}

/** A full dump needs the memory that a void or abandoned pre-copy occupies on the target. */
async function* afterReset(images: AsyncIterable<StreamedFile>): AsyncGenerator<StreamedFile> {
  yield fileOf(RESET_ENTRY);
  yield* images;
}

/**
 * CRIU supports only tasks that were stopped by SIGSTOP. Tasks that were stopped by ^Z are therefore continued and
 * stopped again, while the cgroup is frozen so that the job does not notice.
 */
async function restopWithSigstop(guest: Guest, isChosen: (task: TaskStatus) => boolean): Promise<void> {
  const { cgroup, context } = guest;
  const stopped = tasksOf(guest).filter(isStopped).filter(isChosen);
  if (stopped.length === 0) return;
  cgroup.freeze();
  try {
    const polling = { clock: context.clock, intervalMs: POLL_INTERVAL_MS, timeoutMs: FREEZE_TIMEOUT_MS };
    if (!(await pollUntil(() => cgroup.isFrozen, polling))) return;
    for (const { hostPid } of stopped)
      for (const signal of ['SIGCONT', 'SIGSTOP'] as const) process.kill(hostPid, signal);
  } finally {
    cgroup.thaw();
  }
}

async function recordOf(guest: Guest, memoryBytes: number): Promise<DumpRecord> {
  const tasks = tasksOf(guest);
  const { stopped } = guest.record;
  const { files, paths } = listHeld(tasks, guest.spec);
  return {
    quiet: { stopped: insideStopped(guest) },
    bytes: imageFiles(guest).reduce((sum, file) => sum + file.size, memoryBytes),
    frozenMs: readFrozenMs(guest.paths.images),
    tasks: tasks.map((task, index) => ({
      pid: task.pid,
      name: task.name,
      stopped: isStopped(task) && stopped.includes(task.hostPid),
      files: paths[index] ?? [],
    })),
    files,
  };
}

/** The `send` step: sends the remaining images, and the shim's executable unless the `link` step has sent it. */
export async function sendGuest(guest: Guest, to: ImageTarget, send: SendImages): Promise<void> {
  guest.life.admit('send');
  const files = imageFiles(guest).filter(({ name }) => name !== 'init' || !guest.departureTo(to).hasSentInit);
  await send(guest.ref, to, 'rest', encodeFiles(files));
}

function imageFiles({ paths }: Guest): StreamedFile[] {
  const images = readdirSync(paths.images).filter((name) => name.endsWith('.img'));
  return [streamedFile('init', paths.init), ...images.map((name) => streamedFile(name, `${paths.images}/${name}`))];
}
