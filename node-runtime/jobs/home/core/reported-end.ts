// Records the exit status that a deputy reports for its job.
import { type Job, SIGNALLED_STATUS } from '../../job/core/job.ts';
import { endOf, hasEnded } from '../../job/core/job-state.ts';
import { sigillAdvice } from './job-cpu.ts';
import { noteRefusals } from './confined-jobs.ts';
import type { Uses } from './home-parts.ts';

type Deps = Uses<'table' | 'life' | 'ending' | 'access' | 'hooks' | 'members' | 'notes'>;

interface Report {
  readonly status: number;
  /** The deputy of the background processes that outlive the program. */
  readonly successor: Omit<Job['deputy'], 'token'> | undefined;
}

/** Returns a message for the user if there is advice about the status. */
export function recordReportedEnd(
  home: Deps,
  job: Job,
  { status: reported, successor }: Report,
  inBackground: (work: Promise<unknown>) => void,
): string | undefined {
  const { table, ending, access, hooks, members } = home;
  if (!hasEnded(job)) noteRefusals(home, job);
  const status = reported || Number(job.refusals?.failsJob === true);
  if (hasEnded(job)) inBackground(recordLateStatus(home, job, { status }));
  else if (successor === undefined) inBackground(ending.end(job, { status, text: '' }));
  else {
    job.successor = { pid: successor.pid, start: successor.start, status };
    inBackground(table.update(job));
  }
  // The host's report of the exit may have come first, and it does not say that the job was killed.
  if (status > SIGNALLED_STATUS) inBackground(access.signalled(job));
  const advice = successor === undefined ? hooks.map((hook) => hook.exited?.(job, status)) : [];
  return [sigillAdvice(job, status, members()), ...advice].filter((text) => text !== undefined).join('; ') || undefined;
}

/** Completes the end of a job whose status was not known then. */
export async function recordLateStatus(
  home: Deps,
  job: Job,
  known: { readonly status: number; readonly text?: string },
): Promise<void> {
  if (endOf(job)?.status !== undefined) return;
  home.life.amendEnd(job, known);
  await home.table.keepEnded(job);
}
