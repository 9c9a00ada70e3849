// The words in which the commands and the web page describe a sweep and its jobs.
import type { SweepJob, SweepView } from '../model/job/submission.ts';

export function editNotices({ edits = [] }: SweepView): string[] {
  const notices = edits.map(
    ({ file, fromJob, inRetry = false }) =>
      `${file} was edited, and the new version ran ${inRetry ? 'for the retried jobs ' : ''}from job ${fromJob} on`,
  );
  return [...new Set(notices)];
}

/** Returns what the sweep waits for or why it has stopped, and which of its programs were edited. */
export function sweepNotices(sweep: SweepView): string[] {
  return [...(sweep.text === undefined ? [] : [sweep.text]), ...editNotices(sweep)];
}

/** Tells apart the running jobs that are stopped or slow. */
export function shownState({
  state,
  stopped,
  slow,
}: Omit<SweepJob, 'lastLines'>): SweepJob['state'] | 'stopped' | 'slow' {
  if (state !== 'running') return state;
  return stopped === true ? 'stopped' : slow === true ? 'slow' : state;
}

export function jobStateText(job: Omit<SweepJob, 'lastLines'>): string {
  const state = shownState(job);
  return job.text ?? (state === 'slow' ? 'running, slow' : state);
}
