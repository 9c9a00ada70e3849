// The routes of the web server that need the token. GET only reads, and POST changes something.
import os from 'node:os';
import { boolean, choice, integer, object, text } from '../../common/base/decoder.ts';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { OptionTable } from '../../common/cli/options.ts';
import { csvText, EXPORT_TABLES, exportRows, jsonText } from '../../common/display/history-export.ts';
import type { Period } from '../../common/model/history.ts';
import type { Reasons, WhyView } from '../../common/model/job/job.ts';
import { decodeControlRequest } from '../../common/model/member/member-control.ts';
import { decodePowerRequest, decodeWakeRequest } from '../../common/model/member/power.ts';
import { textsOf } from '../../common/model/obstacles/obstacle.ts';
import { historySummary, momentAt } from './history-summary.ts';
import type { Snapshots } from './snapshots.ts';
import { startRequestOf } from './start-request.ts';
import type { WebCluster } from './web-cluster.ts';
import type { JobDetails, Refusals, StartForm, SweepAction, SweepPanel } from './wire.ts';

/** A response that is not JSON. */
export class Document {
  readonly type: string;
  readonly text: string;

  constructor(type: string, content: string) {
    this.type = type;
    this.text = content;
  }
}

export interface RouteContext {
  readonly cluster: WebCluster;
  readonly snapshots: Snapshots;
  readonly refusals: Refusals;
  /** The options of `plumpos run` that the page offers. */
  readonly runOptions: OptionTable;
  readonly query: URLSearchParams;
  readonly body: unknown;
}

/** An endpoint. `needs` names the refusal that applies to it, besides the one for all changes. */
export interface Route {
  readonly needs?: keyof Refusals;
  run(context: RouteContext): Promise<unknown>;
}

const REQUEST = 'the request';
const pid = integer(1, 2 ** 22);
const decodeMigrate = object({ pid, to: text({ max: 256 }) });
const decodeSignal = object({ pid, signal: choice('SIGSTOP', 'SIGCONT', 'SIGTERM', 'SIGKILL') });
const decodeNice = object({ pid, nice: integer(-20, 19) });
const decodeLock = object({ pid, locked: boolean });
const decodeSweep = object({ number: integer(1) });
const decodeThrottle = object({ number: integer(1), jobs: text({ max: 65_536 }) });
const decodeKill = object({ number: integer(1), job: integer(1) });
const decodeMark = object({ text: text() });

/** The routes by method and path. */
export const ROUTES: ReadonlyMap<string, Route> = new Map<string, Route>(
  Object.entries({
    'GET /metrics': { run: async ({ cluster }) => new Document('text/plain; version=0.0.4', await cluster.metrics()) },
    'GET /api/jobs/details': { run: jobDetails },
    'GET /api/jobs/output': { run: ({ cluster, query }) => cluster.runs.output(numberIn(query, 'pid')) },
    'GET /api/jobs/start': {
      run: async ({ cluster, runOptions }): Promise<StartForm> => ({
        directory: cluster.runs.directory,
        options: runOptions,
      }),
    },
    'GET /api/sweeps': { run: ({ cluster }) => cluster.sweeps.list() },
    'GET /api/sweeps/panel': { run: sweepPanel },
    'GET /api/sweeps/output': {
      needs: 'change',
      run: ({ cluster, query }) => cluster.sweeps.output(numberIn(query, 'number'), numberIn(query, 'job')),
    },
    'GET /api/members/wake': { run: ({ cluster }) => cluster.power.known() },
    'GET /api/history': {
      run: ({ cluster, query }) => historySummary(cluster.history, periodIn(query, cluster), query.get('member') ?? ''),
    },
    'GET /api/history/moment': {
      run: ({ cluster, query }) => momentAt(cluster.history, numberIn(query, 'time'), query.get('home') ?? ''),
    },
    'GET /api/history/export': { run: exportHistory },
    'POST /api/jobs/start': {
      needs: 'start',
      run: ({ cluster, body, runOptions }) => cluster.runs.start(startRequestOf(body, runOptions)),
    },
    'POST /api/jobs/migrate': {
      run({ cluster, body }) {
        const request = decodeMigrate(body, REQUEST);
        return cluster.jobs.migrate(request.pid, request.to);
      },
    },
    'POST /api/jobs/signal': {
      run({ cluster, body }) {
        const request = decodeSignal(body, REQUEST);
        return cluster.jobs.signal(request.pid, os.constants.signals[request.signal]);
      },
    },
    'POST /api/jobs/nice': {
      run({ cluster, body }) {
        const request = decodeNice(body, REQUEST);
        return cluster.jobs.nice(request.pid, request.nice);
      },
    },
    'POST /api/jobs/lock': {
      run({ cluster, body }) {
        const request = decodeLock(body, REQUEST);
        return cluster.jobs.steer(request.pid, { locked: request.locked });
      },
    },
    'POST /api/sweeps/pause': sweepAction((body) => ({ ...decodeSweep(body, REQUEST), action: 'pause' })),
    'POST /api/sweeps/continue': sweepAction((body) => ({ ...decodeSweep(body, REQUEST), action: 'continue' })),
    'POST /api/sweeps/throttle': sweepAction((body) => ({ ...decodeThrottle(body, REQUEST), action: 'throttle' })),
    'POST /api/sweeps/kill': sweepAction((body) => ({ ...decodeKill(body, REQUEST), action: 'kill' })),
    'POST /api/sweeps/retry': {
      needs: 'start',
      ...sweepAction((body) => ({ ...decodeSweep(body, REQUEST), action: 'retry' })),
    },
    'POST /api/members/ctl': {
      needs: 'settings',
      async run({ cluster, snapshots, body }) {
        const results = await cluster.control(decodeControlRequest(body, REQUEST));
        snapshots.noteChange(results);
        return results;
      },
    },
    'POST /api/members/power': {
      needs: 'settings',
      run: ({ cluster, body }) => cluster.power.switch(decodePowerRequest(body, REQUEST)),
    },
    'POST /api/members/wake': {
      needs: 'settings',
      run: ({ cluster, body }) => cluster.power.wake(decodeWakeRequest(body, REQUEST)),
    },
    'POST /api/history/marks': { run: ({ cluster, body }) => cluster.history.mark(decodeMark(body, REQUEST).text) },
  } satisfies Record<string, Route>),
);

function sweepAction(decode: (body: unknown) => SweepAction & { readonly number: number }): Route {
  return {
    async run({ cluster, body }) {
      const request = decode(body);
      return { said: await cluster.sweeps.act(request.number, request) };
    },
  };
}

/** A read-only page may hang on a wall, so it gets no output. */
async function sweepPanel({ cluster, query, refusals }: RouteContext): Promise<SweepPanel> {
  const panel = await cluster.sweeps.panel(numberIn(query, 'number'));
  return refusals.change === undefined
    ? panel
    : { ...panel, jobs: panel.jobs.map((job) => ({ ...job, lastLines: [] })) };
}

/** A job that is queued or has a silent host still has details, and so has one whose history cannot be read. */
async function jobDetails({ cluster, query }: RouteContext): Promise<JobDetails> {
  const [jobPid, job] = [numberIn(query, 'pid'), query.get('id') ?? ''];
  const asReason = (error: unknown): WhyView => ({ reasons: [messageOf(error)], members: [] });
  const [why, moves] = await Promise.all([
    cluster.jobs.why(jobPid).catch(asReason),
    job === '' ? [] : cluster.history.records('moves', { from: 0, to: cluster.now(), job }).catch(() => []),
  ]);
  const plain = ({ obstacles, reasons }: Reasons) => (obstacles?.length ? textsOf(obstacles) : reasons);
  const targets = why.members.map((member) => [member.name, plain(member).join('; ')] as const);
  return { reasons: plain(why), targets, nice: cluster.niceOf(jobPid), moves };
}

async function exportHistory({ cluster, query }: RouteContext): Promise<Document> {
  const table = choice(...EXPORT_TABLES)(query.get('table'), 'table');
  const format = choice('csv', 'json')(query.get('format'), 'format');
  const rows = await exportRows(cluster.history, table, periodIn(query, cluster));
  return format === 'csv'
    ? new Document('text/csv', csvText(table, rows))
    : new Document('application/json', jsonText(table, rows));
}

/** `last` is a duration that ends now by the head's clock, which may differ from the browser's. */
function periodIn(query: URLSearchParams, cluster: WebCluster): Period {
  if (!query.has('last')) return { from: numberIn(query, 'from'), to: numberIn(query, 'to') };
  const to = cluster.now();
  return { from: Math.max(0, to - numberIn(query, 'last')), to };
}

function numberIn(query: URLSearchParams, name: string): number {
  const given = query.get(name) ?? '';
  if (/^\d{1,15}$/.test(given)) return Number(given);
  throw new PlumpError('PLUMP_USAGE', `the parameter '${name}' must be a whole number, not '${given.slice(0, 40)}'`);
}
