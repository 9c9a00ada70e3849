// Asks home how the job of a deputy has ended.
import { PlumpError } from '../../../common/base/errors.ts';
import type { JobView } from '../../../common/model/job/job.ts';
import type { DeputyReport } from './deputy/deputy-report.ts';
import { type JobExit, PLUMPOS_FAILED } from './job-log.ts';
import type { Place } from './place.ts';

/** `none` means that there never was a job. With `unknown`, the agent does not answer and the job may still be running. */
export type FinalView = JobView | 'none' | 'unknown' | undefined;

/**
 * Waits until home has ended the job of a deputy that has exited. Returns undefined for a local process.
 */
export async function finalView({ jobs }: Place, pid: number, givesUp: () => boolean): Promise<FinalView> {
  if (jobs === undefined) return undefined;
  try {
    for (;;) {
      const view = await jobs.wait(pid);
      if (view.status !== undefined) return view;
      if (givesUp()) return 'unknown';
    }
  } catch (error) {
    return error instanceof PlumpError && error.code === 'PLUMP_REFUSED' ? 'none' : 'unknown';
  }
}

/** Whether home has given the job up. If that was during its start, the program may have run as well. */
export function wasLost(exit: JobExit & DeputyReport, view: FinalView): boolean {
  return exit.isLost || (!exit.started && exit.signal === 0 && typeof view === 'object' && view.cause === 'lost');
}

/** Whether no member has taken the job, so that its program has certainly not run. */
export function wasRefused(exit: JobExit & DeputyReport, view: FinalView): boolean {
  const isUnstarted =
    typeof view === 'object' ? view.cause === 'unstarted' : view === 'none' || exit.trouble !== undefined;
  return !exit.started && exit.status === PLUMPOS_FAILED && isUnstarted;
}
