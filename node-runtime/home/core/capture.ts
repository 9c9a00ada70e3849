// Coordinates the capture of an ordinary process into a job that has just started at home. See docs/capture.md.
import { messageOf, PlumpError } from '../../base/errors.ts';
import { FAILURE_STATUS, type Job } from '../../job/core/job.ts';
import type { CapturedProgram, CaptureOps } from './capture-ops.ts';
import { endJob } from './end.ts';
import type { HomeContext } from './home-context.ts';
import { startJob } from './start.ts';

/**
 * Starts the job and fills it with the process. After a failure the job has ended, and the process runs as before.
 * Recovery calls this again: it abandons an `open` capture and finishes a `decided` one.
 */
export async function captureInto(home: HomeContext, job: Job): Promise<undefined> {
  const { captures } = home;
  if (captures === undefined) throw new PlumpError('PLUMP_REFUSED', 'this member cannot capture processes');
  try {
    try {
      if (job.capture === 'open') await commit(home, job, await prepare(home, job, captures));
      await captures.handOver(job);
    } finally {
      await captures.release(job);
    }
    home.event('job.captured', `process ${job.deputy.pid} became a job`, { pid: job.deputy.pid, id: job.id });
  } catch (error) {
    await abandon(home, job, captures);
    const code = error instanceof PlumpError ? error.code : 'PLUMP_SYSTEM';
    throw new PlumpError(code, `cannot capture process ${job.deputy.pid}: ${messageOf(error)}`, { cause: error });
  }
}

/** Ends the job without a text, because nothing was lost. The process gets the signals that were held for the job. */
async function abandon(home: HomeContext, job: Job, captures: CaptureOps): Promise<void> {
  job.capture = 'open';
  home.withoutDeputy.add(job);
  await endJob(home, job, { status: FAILURE_STATUS, text: '' });
  for (const { signal } of job.signals) await captures.signal(job, signal);
  await home.relay.remove(job);
}

/** The process keeps running while its job starts, and is frozen only for the copy. */
async function prepare(home: HomeContext, job: Job, captures: CaptureOps): Promise<CapturedProgram> {
  const started = await startJob(home, job);
  if (started.exec !== undefined) throw new PlumpError('PLUMP_SYSTEM', `its job cannot start: ${started.text}`);
  // The deputy connects as soon as it exists, which may be while no agent runs.
  await home.relay.wait(job);
  checkAlive(job);
  return await captures.copy(job);
}

/** The commit point. The write need not be durable, because neither the process nor its job survives a power cut. */
async function commit(home: HomeContext, job: Job, { argv, cwd, ageMs }: CapturedProgram): Promise<void> {
  checkAlive(job);
  const before = { spec: job.spec, startedAt: job.startedAt, capture: job.capture };
  Object.assign(job, { spec: { ...job.spec, argv, cwd }, startedAt: home.clock.wall() - ageMs, capture: 'decided' });
  try {
    await home.table.save(job);
    checkAlive(job);
  } catch (error) {
    Object.assign(job, before);
    throw error;
  }
}

function checkAlive({ end }: Job): void {
  if (end !== undefined) throw new PlumpError('PLUMP_STOPPED', end.text || 'it has exited');
}
