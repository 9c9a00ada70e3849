// The source's `link` and `precopy` steps: copies a guest's memory to the target in rounds while it keeps running.
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { killStrayCriu } from '../../../system/criu/stray-criu.ts';
import { encodeFiles } from '../../../system/criu/wire/image-stream.ts';
import { RESET_ENTRY } from '../../../system/criu/wire/memory-copy.ts';
import { fileOf } from '../../../system/criu/wire/pagemap.ts';
import { PrecopyChain } from '../../../system/criu/wire/precopy-chain.ts';
import { readText } from '../../../system/linux/files/read-text.ts';
import { readDescriptors } from '../../../system/linux/process/task-facts.ts';
import type { ImageTarget, PrecopyRecord } from '../../../common/model/job/guest.ts';
import type { SendImages } from '../../../common/model/job/guest-ops.ts';
import type { TaskStatus } from '../../../common/model/job/task.ts';
import { type CheckpointBase, installBase } from './checkpoint-base.ts';
import { isRoundWorthwhile } from '../core/precopy-rule.ts';
import type { Departure } from './departure.ts';
import { loadCriuForDump } from './dump-guest.ts';
import { runDump, streamedFile } from './dump-memory.ts';
import type { Guest } from '../guest.ts';
import { imageBytes } from '../linux/image-bytes.ts';
import { samplePages, tracksWrites } from '../linux/page-flags.ts';
import { withMovedPages } from './precopy-layout.ts';
import { isStopped, tasksOf } from '../tasks/guest-tasks.ts';

/** The `link` step: opens the connection to the target, and sends the exact shim executable that PID 1 runs. */
export async function linkGuest(guest: Guest, to: ImageTarget, send: SendImages): Promise<PrecopyRecord> {
  guest.life.admit('link');
  const departure = guest.departureTo(to);
  if (!departure.hasSentInit) {
    await removeRounds(guest);
    const base = takeBase(guest, to);
    // Home expects a checkpoint to build on the base that it has named, unless it is told otherwise.
    const reset = to.checkpoint?.base !== undefined && base === undefined ? [fileOf(RESET_ENTRY)] : [];
    const destination = { ...to, expectedBytes: imageBytes(guest.cgroup.pids()) + guest.cgroup.sharedBytes };
    await send(guest.ref, destination, 'shim', encodeFiles([...reset, streamedFile('init', guest.paths.init)]));
    if (base !== undefined) installBase(guest.paths, base);
    departure.hasBase = base !== undefined;
    departure.hasSentInit = true;
    if (!guest.hasFailedPrecopy) departure.chain = base?.chain ?? new PrecopyChain();
  }
  return await nextStep(guest, departure);
}

/** The `precopy` step: runs the round with the number `to.rounds`, unless it is done. */
export async function precopyGuest(guest: Guest, to: ImageTarget, send: SendImages): Promise<PrecopyRecord> {
  guest.life.admit('precopy');
  const departure = guest.departureTo(to);
  if (to.rounds === departure.rounds.length + 1) await runRound(guest, departure, to, send);
  return await nextStep(guest, departure);
}

async function nextStep(guest: Guest, departure: Departure): Promise<PrecopyRecord> {
  const record = assess(guest, departure);
  if (!record.more) await loadCriuForDump(guest, departure.parentRound);
  return record;
}

/** Removes the guest's base, and returns it if home has stored the same checkpoint and the tasks can be tracked. */
function takeBase(guest: Guest, to: ImageTarget): CheckpointBase | undefined {
  const { base } = guest;
  guest.base = undefined;
  return base !== undefined && base.token === to.checkpoint?.base && tasksOf(guest).every(canPreDump)
    ? base
    : undefined;
}

/** If CRIU fails, the chain is void and the migration continues without it. */
async function runRound(guest: Guest, departure: Departure, to: ImageTarget, send: SendImages): Promise<void> {
  const { chain, rounds, parentRound } = departure;
  const { clock, log } = guest.context;
  if (chain === undefined) return;
  departure.chain = undefined;
  const startedAt = clock.now();
  const directory = `${guest.paths.rounds}/${rounds.length + 1}`;
  mkdirSync(directory, { recursive: true });
  const { bytes, failure } = await runDump(guest, {
    kind: 'pre-dump',
    directory,
    parent: parentRound === undefined ? undefined : `../${parentRound}`,
    layout: withMovedPages(guest, chain.round()),
    send: (images) => send(guest.ref, to, 'round', encodeFiles(images)),
    progress: departure,
  });
  if (failure !== undefined) return log.warn('cannot pre-copy a job', { job: guest.ref.id, error: failure });
  rounds.push({ bytes, ms: clock.now() - startedAt });
  departure.chain = chain;
}

/** Measures what is left to send, and applies the stop rule. */
function assess(guest: Guest, departure: Departure): PrecopyRecord {
  const { chain, rounds } = departure;
  const tasks = tasksOf(guest);
  const totalBytes = imageBytes(tasks.map(({ hostPid }) => hostPid));
  const { keptBytes, cleanBytes } = sampleTasks(tasks, chain);
  const dirtyBytes = Math.max(0, Math.round(totalBytes - cleanBytes));
  departure.dueBytes = departure.sentBytes + dirtyBytes;
  const isWorthwhile = chain !== undefined && isRoundWorthwhile(rounds, dirtyBytes - guest.cgroup.sharedBytes);
  return {
    more: isWorthwhile && tasks.every(canPreDump) && (rounds.length > 0 || tracksWrites()),
    imageBytes: (chain?.storedBytes ?? 0) + Math.max(0, Math.round(totalBytes - keptBytes)),
  };
}

function sampleTasks(tasks: readonly TaskStatus[], chain: PrecopyChain | undefined): ReturnType<typeof samplePages> {
  const sum = { keptBytes: 0, cleanBytes: 0 };
  for (const { pid, hostPid } of tasks) {
    const ranges = chain?.valid.get(pid);
    try {
      const found = ranges && samplePages(hostPid, ranges);
      sum.keptBytes += found?.keptBytes ?? 0;
      sum.cleanBytes += found?.cleanBytes ?? 0;
    } catch {
      // The task has exited.
    }
  }
  return sum;
}

/**
 * CRIU's pre-dump skips stopped tasks, and fails on guarded ones and on an inotify watch outside a few system
 * directories. The kernel does not track writes to hugetlbfs pages.
 */
function canPreDump(task: TaskStatus): boolean {
  const watches = readDescriptors(task.hostPid).some(({ target }) => target === 'anon_inode:inotify');
  const hasHugetlb = /^HugetlbPages:\s+[1-9]/m.test(readText(`/proc/${task.hostPid}/status`));
  return !isStopped(task) && task.tracer === 0 && !watches && !hasHugetlb;
}

/** Removes the source's files of all rounds. A pre-dump may still run if the previous agent was killed. */
export async function removeRounds({ paths, context }: Guest): Promise<void> {
  if (!existsSync(paths.rounds)) return;
  for (const name of readdirSync(paths.rounds)) await killStrayCriu(`${paths.rounds}/${name}`, context.clock);
  rmSync(paths.rounds, { recursive: true, force: true });
}
