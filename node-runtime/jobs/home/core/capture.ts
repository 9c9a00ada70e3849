// Coordinates the capture of an ordinary process into a job that has just started at home. See
// docs/internals/capture.md.
import { PlumpError } from '../../../common/base/errors.ts';
import type { Job } from '../../job/core/job.ts';
import { captureOf, endOf } from '../../job/core/job-state.ts';
import type { Started } from '../../../common/model/job/guest.ts';
import { withContext } from '../../../common/model/obstacles/refusal.ts';
import type { CaptureOps } from './capture-ops.ts';
import type { Uses } from './home-parts.ts';
import type { JobHook } from './hooks.ts';

type Deps = Uses<'clock' | 'event' | 'relay' | 'captures' | 'life' | 'ending'>;
type StartProgram = () => Promise<Started>;

export function captureHook(home: Deps): JobHook {
  return { start: (job, startProgram) => captureOf(job) && captureInto(home, job, startProgram) };
}

/**
 * Starts the job and fills it with the process. After a failure the job has ended, and the process runs as before.
 * Recovery calls this again: it abandons an open capture and finishes a committed one.
 */
async function captureInto(home: Deps, job: Job, startProgram: StartProgram): Promise<undefined> {
  const { captures } = home;
  if (captures === undefined) throw new PlumpError('PLUMP_REFUSED', 'this member cannot capture processes');
  try {
    try {
      if (captureOf(job) === 'open') await copyAndCommit(home, job, captures, startProgram);
      await captures.handOver(job);
    } finally {
      await captures.release(job);
    }
    home.event('job.captured', `process ${job.deputy.pid} became a job`, { pid: job.deputy.pid, id: job.id });
  } catch (error) {
    await abandon(home, job, captures);
    throw withContext(`cannot capture process ${job.deputy.pid}`, error);
  }
}

/** Ends the job without a text, because nothing was lost. The process gets the signals that were held for the job. */
async function abandon({ life, ending, relay }: Deps, job: Job, captures: CaptureOps): Promise<void> {
  life.revokeCapture(job);
  job.isDeputyGone = true;
  await ending.fail(job, '');
  for (const { signal } of job.signals) await captures.signal(job, signal);
  await relay.remove(job);
}

/** The process keeps running while its job starts, and is frozen only for the copy. */
async function copyAndCommit(home: Deps, job: Job, captures: CaptureOps, startProgram: StartProgram): Promise<void> {
  const started = await startProgram();
  if (started.exec !== undefined) throw new PlumpError('PLUMP_SYSTEM', `its job cannot start: ${started.text}`);
  // The deputy connects as soon as it exists, which may be while no agent runs.
  await home.relay.wait(job);
  checkAlive(job);
  const { argv, cwd, ageMs } = await captures.copy(job);
  checkAlive(job);
  await home.life.commitCapture(job, { spec: { ...job.spec, argv, cwd }, startedAt: home.clock.wall() - ageMs });
  checkAlive(job);
}

function checkAlive(job: Job): void {
  const end = endOf(job);
  if (end !== undefined) throw new PlumpError('PLUMP_STOPPED', end.text || 'it has exited');
}
