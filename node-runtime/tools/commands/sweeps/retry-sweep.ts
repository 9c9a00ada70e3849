// Opens an ended sweep again, so that its failed and missing jobs run.
import { PlumpError } from '../../../common/base/errors.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import type { Store } from '../../client/store/store.ts';
import { checkJobExists, markOf, programsIn, type SweepRow, sweepRow } from '../../client/store/sweep-rows.ts';
import { forgetAllAppends, forgetAppends } from '../batch/appended-files.ts';
import { settingsOf } from '../batch/open-batch.ts';
import { hasFittingMember } from './member-needs.ts';
import { programsForRetry } from './program-versions.ts';
import { requestOf, type SweepLaunch } from './submit-sweep.ts';
import { checkLog } from './sweep-commits.ts';
import { checkLogIsFree } from './sweep-logs.ts';

/** The options of `sweeps retry`. */
export interface RetryOptions {
  readonly job?: readonly number[] | undefined;
  readonly timeout?: string | undefined;
  readonly mem?: string | undefined;
}

/**
 * Call it in a transaction. Returns false if all jobs have succeeded.
 * @param members needed for a new --mem
 * @throws PlumpError if the sweep has not ended, has lost its lists or its job log, or an option does not fit
 */
export function reopenSweep(
  store: Store,
  number: number,
  wishes: RetryOptions = {},
  members: readonly NodeView[] = [],
): boolean {
  const row = sweepRow(store, number);
  if (store.launchOf(number) !== undefined)
    throw new PlumpError('PLUMP_REFUSED', `sweep ${number} has not ended`, { hint: `plumpos sweeps wait ${number}` });
  if (row.state === 'done' && row.done - row.failed === row.total) return false;
  const launch = launchFor(keptLaunch(store, row), row, wishes, members);
  checkLogIsFree(store, row.joblog);
  checkLog(row);
  store.addLaunch(number, launch);
  if (wishes.job === undefined) forgetAllAppends(number);
  for (const seq of wishes.job ?? []) forgetAppends(number, seq);
  store.run('DELETE FROM endedLaunches WHERE number = ?', number);
  if (wishes.job === undefined) store.run("DELETE FROM sweepJobs WHERE number = ? AND state != 'done'", number);
  const repeated = wishes.job?.filter((seq) => forgetFailure(store, row, seq)).length ?? row.failed;
  const reopen = `UPDATE sweeps SET state = 'waiting', done = ?, failed = ?, isCancelled = 0, isRetried = 1,
    isPaused = 0, kills = '[]', ended = NULL, status = NULL, text = NULL, programs = ? WHERE number = ?`;
  const programs = JSON.stringify(programsForRetry(programsIn(row)));
  store.run(reopen, row.done - repeated, row.failed - repeated, programs, number);
  return true;
}

function launchFor(
  kept: SweepLaunch,
  row: SweepRow,
  { job, timeout, mem }: RetryOptions,
  members: readonly NodeView[],
): SweepLaunch {
  const limits = { ...(timeout !== undefined && { timeout }), ...(mem !== undefined && { mem }) };
  const resumes = { joblog: row.joblog, resume: true, 'resume-failed': job === undefined };
  const request = { ...kept.request, options: { ...kept.request.options, ...limits, ...resumes } };
  const { logBytes, lines } = markOf(row);
  const { firstLogBytes = kept.logBytes } = kept;
  const launch = { ...kept, request, logBytes: logBytes + lines.length, firstLogBytes, chosenJobs: job };
  const { runOptions } = settingsOf(requestOf(launch));
  if (mem === undefined || kept.known === undefined) return launch;
  if (hasFittingMember(members, runOptions)) return { ...launch, known: { ...kept.known, hadMember: true } };
  throw new PlumpError('PLUMP_REFUSED', `no member can run the jobs of sweep ${row.number} with --mem ${mem}`, {
    hint: "'plumpos nodes' shows the memory of each",
  });
}

/** Returns whether the job was counted as failed. @throws PlumpError PLUMP_REFUSED if it cannot run again */
function forgetFailure(store: Store, row: SweepRow, seq: number): boolean {
  checkJobExists(store, row, seq);
  const job = [row.number, seq];
  if (
    store.all("SELECT 1 FROM sweepJobs WHERE number = ? AND seq = ? AND state = 'done' AND isLogged", ...job).length > 0
  )
    throw new PlumpError('PLUMP_REFUSED', `job ${seq} of sweep ${row.number} has succeeded`, {
      hint: `'plumpos sweeps show ${row.number}' lists the failed jobs`,
    });
  return store.run("DELETE FROM sweepJobs WHERE number = ? AND seq = ? AND state = 'failed'", ...job) > 0;
}

function keptLaunch(store: Store, { number, joblog }: SweepRow): SweepLaunch {
  const [kept] = store.all<{ launch: string }>('SELECT launch FROM endedLaunches WHERE number = ?', number);
  if (kept !== undefined) return JSON.parse(kept.launch) as SweepLaunch;
  throw new PlumpError('PLUMP_REFUSED', `sweep ${number} is from an earlier release, and has lost its lists`, {
    hint: `repeat its 'plumpos batch' command with --resume-failed --joblog ${joblog}`,
  });
}
