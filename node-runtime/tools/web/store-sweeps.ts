// The sweeps in the store of the user who runs the web server. It never opens that of anyone else, even for root.
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { JobView } from '../../common/model/job/job.ts';
import type { SweepView } from '../../common/model/job/submission.ts';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Store } from '../client/store/store.ts';
import { shownState } from '../../common/display/sweep-text.ts';
import { commandMessage } from './command-message.ts';
import { adviceOf, recordedJob, runningJobs, sweepDetails } from '../client/store/sweep-details.ts';
import { JobOutputReader, tailsOf } from '../client/store/sweep-job-output.ts';
import { listSweeps, sweepRow } from '../client/store/sweep-rows.ts';
import type { Sweeps } from './web-cluster.ts';
import {
  GRID_LETTERS,
  MAX_GRID_JOBS,
  MAX_LISTED_JOBS,
  type Output,
  type SweepAction,
  type SweepJobOutput,
  type SweepPanel,
} from './wire.ts';

const MAX_OUTPUT_BYTES = 64 * 1024;
const TIMELINE_POINTS = 200;

export class StoreSweeps implements Sweeps {
  readonly #listJobs: () => Promise<readonly JobView[]>;

  constructor(listJobs: () => Promise<readonly JobView[]>) {
    this.#listJobs = listJobs;
  }

  async list(): Promise<readonly SweepView[]> {
    return listSweeps();
  }

  async panel(number: number): Promise<SweepPanel> {
    const listed = await this.#listJobs();
    using store = storeWith(number);
    const details = sweepDetails(store, number, listed, MAX_LISTED_JOBS);
    const grid = Buffer.alloc(Math.min(details.total, MAX_GRID_JOBS), GRID_LETTERS.waiting);
    const mark = (seq: number, state: keyof typeof GRID_LETTERS) => (grid[seq - 1] = GRID_LETTERS[state].charCodeAt(0));
    const sql = 'SELECT state, json_group_array(seq) AS jobs FROM sweepJobs WHERE number = ? GROUP BY state';
    for (const job of [...runningJobs(store, number, listed), ...details.jobs]) mark(job.job, shownState(job));
    for (const { state, jobs } of store.all<{ state: keyof typeof GRID_LETTERS; jobs: string }>(sql, number))
      for (const seq of JSON.parse(jobs) as number[]) mark(seq, state);
    return {
      ...details,
      grid: grid.toString('latin1'),
      timeline: timelineOf(store, number),
      advice: adviceOf(store, number),
    };
  }

  async output(number: number, seq: number): Promise<SweepJobOutput> {
    const listed = await this.#listJobs();
    using store = storeWith(number);
    using reader = new JobOutputReader(store, number, seq);
    const [stdout, stderr] = tailsOf(reader.next(), MAX_OUTPUT_BYTES) as [Output, Output];
    const facts = recordedJob(store, number, seq) ?? runningJobs(store, number, listed).find(({ job }) => job === seq);
    return { facts, stdout, stderr, notice: facts && reader.notice };
  }

  async act(number: number, request: SweepAction): Promise<string> {
    const options = 'jobs' in request ? [`--jobs=${request.jobs}`] : 'job' in request ? [`--job=${request.job}`] : [];
    const { stderr } = await promisify(execFile)('plumpos', ['sweeps', request.action, `${number}`, ...options]).catch(
      (cause: Error & { readonly stderr?: string }) => {
        throw new PlumpError('PLUMP_REFUSED', commandMessage(cause.stderr || messageOf(cause)), { cause });
      },
    );
    return commandMessage(stderr);
  }
}

function storeWith(number: number): Store {
  using cleanUp = new DisposableStack();
  const store = cleanUp.use(Store.existing());
  sweepRow(store, number);
  cleanUp.move();
  return store as Store;
}

/** The jobs of an earlier run have no time, and count from the submission on. */
function timelineOf(store: Store, number: number): SweepPanel['timeline'] {
  const { submitted, ended } = sweepRow(store, number);
  const end = ended ?? Date.now();
  const stepMs = Math.max(1, Math.ceil((end - submitted) / TIMELINE_POINTS));
  const sql = `SELECT max(?2, min(?3, max(coalesce(ended, 0)))) AS time, count(*) AS done, sum(state = 'failed') AS failed
    FROM sweepJobs WHERE number = ?1 AND state != 'interrupted' GROUP BY coalesce(ended, 0) / CAST(?4 AS INTEGER) ORDER BY time`;
  const timeline: [number, number, number][] = [[submitted, 0, 0]];
  let [done, failed] = [0, 0];
  for (const step of store.all<Record<'time' | 'done' | 'failed', number>>(sql, number, submitted, end, stepMs))
    timeline.push([step.time, (done += step.done), (failed += step.failed)]);
  return [...timeline, [end, done, failed]];
}
