// Opens an ended sweep again, so that its failed and missing jobs run.
import { PlumpError } from '../../../common/base/errors.ts';
import type { Store } from '../../client/store/store.ts';
import { markOf, programsIn, type SweepRow, sweepRow } from '../../client/store/sweep-rows.ts';
import { programsForRetry } from './program-versions.ts';
import { checkLogIsFree, type SweepLaunch } from './submit-sweep.ts';
import { checkLog } from './sweep-commits.ts';

/**
 * Call it in a transaction. Returns false if all jobs have succeeded.
 * @throws PlumpError if the sweep has not ended, or has lost its lists or its job log
 */
export function reopenSweep(store: Store, number: number): boolean {
  const row = sweepRow(store, number);
  if (store.launchOf(number) !== undefined)
    throw new PlumpError('PLUMP_REFUSED', `sweep ${number} has not ended`, { hint: `plumpos sweeps wait ${number}` });
  if (row.state === 'done' && row.done - row.failed === row.total) return false;
  const launch = keptLaunch(store, row);
  checkLogIsFree(store, row.joblog);
  checkLog(row);
  const { logBytes, lines } = markOf(row);
  const options = { ...launch.request.options, joblog: row.joblog, 'resume-failed': true };
  store.addLaunch(number, { ...launch, request: { ...launch.request, options }, logBytes: logBytes + lines.length });
  store.run('DELETE FROM endedLaunches WHERE number = ?', number);
  store.run("DELETE FROM sweepJobs WHERE number = ? AND state != 'done'", number);
  const reopen = `UPDATE sweeps SET state = 'waiting', done = done - failed, failed = 0, isCancelled = 0, isRetried = 1,
    isPaused = 0, kills = '[]',
    ended = NULL, status = NULL, text = NULL, programs = ? WHERE number = ?`;
  store.run(reopen, JSON.stringify(programsForRetry(programsIn(row))), number);
  return true;
}

function keptLaunch(store: Store, { number, joblog }: SweepRow): SweepLaunch {
  const [kept] = store.all<{ launch: string }>('SELECT launch FROM endedLaunches WHERE number = ?', number);
  if (kept !== undefined) return JSON.parse(kept.launch) as SweepLaunch;
  throw new PlumpError('PLUMP_REFUSED', `sweep ${number} is from an earlier release, and has lost its lists`, {
    hint: `repeat its 'plumpos batch' command with --resume-failed --joblog ${joblog}`,
  });
}
