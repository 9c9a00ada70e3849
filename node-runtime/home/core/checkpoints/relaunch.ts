// Takes a job that was lost, or that `plumpos resume` has asked for, to the running state.
import { sleep } from '../../../base/clock.ts';
import { durationText } from '../../../base/duration.ts';
import { messageOf, PlumpError } from '../../../base/errors.ts';
import { FAILURE_STATUS, type Job, type StaleCopy } from '../../../job/core/job.ts';
import type { Started } from '../../../model/guest.ts';
import { endJob } from '../end.ts';
import type { FairSemaphore } from '../fair-semaphore.ts';
import type { HomeContext } from '../home-context.ts';
import { markRunning, publishPorts, type StartAnswer } from '../launch.ts';
import { retryForever } from '../retry.ts';
import { startJob } from '../start.ts';
import { type Checkpoint, checkpointIdOf, checkpointOf } from './checkpoint-store.ts';
import { abandonCopy, restoreOn, type RestoreFailure, targetsFor } from './restore-job.ts';
import { checkFiles } from './saved-files.ts';

const FENCE_POLL_MS = 500;
const RETRY_DELAY_MS = 5000;
/** How long a lost job waits for a member that can take it. Its checkpoint stays for `plumpos resume` after that. */
const WAIT_FOR_MEMBER_MS = 600_000;
/** A restore that fails this often has a cause that no member changes, such as a file that is gone. */
const MAX_FAILED_RESTORES = 3;

/** Ends the job if that fails. @param transfers limits the checkpoints that travel at one time */
export async function relaunch(home: HomeContext, job: Job, transfers: FairSemaphore): Promise<StartAnswer> {
  const { lostBecause, recovery } = job;
  try {
    // The previous agent was killed during a restore, and nobody has seen that copy's output yet.
    if (recovery === 'checkpoint' && job.generation > 0) abandonCopy(home, job, { runs: true });
    await home.table.update(job);
    await retryForever(home, () => (job.end === undefined ? home.relay.wait(job) : Promise.resolve()));
    await publishPorts(home, job);
    const how = await (recovery === 'start' ? restart(home, job) : resume(home, job, transfers));
    checkAlive(job);
    const text = `job ${job.deputy.pid} ${how}${lostBecause === undefined ? '' : `: ${lostBecause}`}`;
    home.event(recovery === 'start' ? 'job.restarted' : 'job.resumed', text, { pid: job.deputy.pid, id: job.id });
    delete job.recovery;
    await markRunning(home, job);
    return { job };
  } catch (error) {
    home.stop.throwIfAborted();
    const failure = `the job could not be ${recovery === 'start' ? 'started again' : 'resumed'}: ${messageOf(error)}`;
    const text = lostBecause === undefined ? failure : `${lostBecause}, and ${failure}`;
    await endJob(home, job, { status: FAILURE_STATUS, text });
    throw new PlumpError('PLUMP_REFUSED', text, { cause: error });
  }
}

async function restart(home: HomeContext, job: Job): Promise<string> {
  await untilFenced(home, job);
  followReboots(home, job);
  const { exec, text = 'its program cannot be started' } = await startWhenDiskAllows(home, job);
  if (exec !== undefined) throw new PlumpError('PLUMP_REFUSED', text);
  return `started again on ${home.liveness.name(job.host)} (retry ${job.retried} of ${job.wish.retries})`;
}

/** A new job fails at once if the journal's disk is full, but nobody is there to repeat this one. */
async function startWhenDiskAllows(home: HomeContext, job: Job): Promise<Started> {
  const deadline = home.clock.now() + WAIT_FOR_MEMBER_MS;
  for (; ; await sleep(home.clock, RETRY_DELAY_MS, home.stop)) {
    try {
      return await startJob(home, job);
    } catch (error) {
      if (!(error instanceof PlumpError && error.code === 'PLUMP_DISK') || home.clock.now() >= deadline) throw error;
    }
  }
}

async function resume(home: HomeContext, job: Job, transfers: FairSemaphore): Promise<string> {
  await home.checkpoints?.settled(checkpointIdOf(job));
  const checkpoint = checkpointOf(home.checkpoints, job);
  if (checkpoint === undefined) throw new PlumpError('PLUMP_REFUSED', 'its checkpoint is gone');
  await untilFenced(home, job);
  // A user who waits at `plumpos resume` gets the reasons at once.
  const deadline = home.clock.now() + (job.lostBecause === undefined ? 0 : WAIT_FOR_MEMBER_MS);
  for (let failedRestores = 0; ; await sleep(home.clock, RETRY_DELAY_MS, home.stop)) {
    if (home.files) await checkFiles(home.files, checkpoint);
    const failures = await tryTargets(home, job, checkpoint, transfers);
    if (failures === undefined) break;
    failedRestores += failures.filter(({ isRestore }) => isRestore).length;
    if (failedRestores >= MAX_FAILED_RESTORES || home.clock.now() >= deadline)
      throw new PlumpError('PLUMP_REFUSED', failures.map(({ text }) => text).join('; ') || 'no member can take it');
  }
  const age = durationText(Math.max(0, home.clock.wall() - checkpoint.takenAt) / 1000);
  const unchecked = home.files && checkpoint.files === undefined ? ', whose files cannot be checked' : '';
  return `resumed on ${home.liveness.name(job.host)} from a checkpoint of ${age} ago${unchecked}`;
}

/** Returns undefined once the job runs, and otherwise why the members did not take it. */
async function tryTargets(
  home: HomeContext,
  job: Job,
  checkpoint: Checkpoint,
  transfers: FairSemaphore,
): Promise<RestoreFailure[] | undefined> {
  followReboots(home, job);
  const { targets, reasons } = await targetsFor(home, job, checkpoint);
  const failures: RestoreFailure[] = [];
  for (const target of targets.slice(0, MAX_FAILED_RESTORES)) {
    await untilFenced(home, job);
    await transfers.enter(home.stop, () => {});
    const failure = await restoreOn(home, job, checkpoint, target).finally(() => transfers.leave());
    if (failure === undefined) return undefined;
    failures.push(failure);
  }
  checkAlive(job);
  return failures.length > 0 ? failures : reasons.slice(0, MAX_FAILED_RESTORES).map((text) => ({ text }));
}

/** Whether the copy may still be running with access to home's files. Home cannot fence a copy on itself. */
export function mayStillWrite(home: HomeContext, job: Job, { member, runs }: StaleCopy): boolean {
  return runs && (member === home.self || !home.access.isFenced(member, job.spec.user));
}

/**
 * Waits until every earlier copy is removed or fenced. A silent host is not fenced while it has another job of the
 * user, so this can last until that job is lost too. The host watch removes the copies meanwhile.
 */
async function untilFenced(home: HomeContext, job: Job): Promise<void> {
  for (;;) {
    checkAlive(job);
    for (const { member } of job.owed) await retryForever(home, () => home.access.settle(member, job.spec.user));
    if (!job.owed.some((copy) => mayStillWrite(home, job, copy))) return;
    await sleep(home.clock, FENCE_POLL_MS, home.stop);
  }
}

/** `--on` names machines, and a machine has another address after a reboot. */
function followReboots({ liveness, members }: HomeContext, job: Job): void {
  const { where } = job.wish;
  if (typeof where !== 'object') return;
  const successorOf = (member: string) =>
    members().find(({ name, state }) => state === 'alive' && name === liveness.name(member))?.overlay;
  const follow = (member: string) => (liveness.statusOf(member) === 'there' ? member : (successorOf(member) ?? member));
  job.wish = { ...job.wish, where: where.map(follow) };
}

function checkAlive({ end }: Job): void {
  if (end !== undefined) throw new PlumpError('PLUMP_STOPPED', end.text || 'it has ended');
}
