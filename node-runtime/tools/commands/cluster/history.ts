// `plumpos history` exports a head's history, and `plumpos mark` adds a note to it.
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { shownRows, csvText, EXPORT_TABLES, exportRows, jsonText } from '../../../common/display/history-export.ts';
import { tableText } from '../../../common/terminal/table.ts';

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

export const historyVerb = defineVerb({
  name: 'history',
  group: 'Cluster',
  summary: 'export the load, jobs and migrations that this head has recorded',
  words: `[${EXPORT_TABLES.join('|')}]`,
  maxWords: 1,
  details: `\
load     load, CPU use and memory of each member (the default)
queue    the numbers of your running and waiting jobs
jobs     each period that one of your jobs spent on one host
ended    your ended jobs, with their hosts, times, peak memory, status and cause
moves    the migrations of your jobs
marks    the notes of 'plumpos mark'
Root sees the jobs of all users. TIME is an age, such as 90s, 10m, 2h or 7d, or a date with an optional time, such as
2026-03-01 or '2026-03-01 14:30' (local time). The output has times in UTC.`,
  examples: ['plumpos history --since 7d --csv >load.csv', 'plumpos history moves --json'],
  options: {
    since: { type: 'string', value: 'TIME', default: '1h', help: 'the start of the period' },
    until: { type: 'string', value: 'TIME', help: 'the end of the period (default: now)' },
    csv: { type: 'flag', help: 'print CSV with a header line' },
    json: { type: 'flag', help: 'print one JSON array' },
  },
  run: async ({ values, positionals: [name = 'load'], io }) => {
    const table = EXPORT_TABLES.find((known) => known === name);
    if (table === undefined) throw usage(`there is no table '${name}'; choose one of ${EXPORT_TABLES.join(', ')}`);
    if (values.csv && values.json) throw usage('--csv excludes --json');
    const now = Date.now();
    const period = { from: timeOf(values.since, now), to: timeOf(values.until ?? '0s', now) };
    if (period.from > period.to) throw usage(`--since ${values.since} is later than --until ${values.until ?? 'now'}`);
    const rows = await exportRows(agentClient(io.signal).history, table, period);
    if (values.csv || values.json) io.out((values.csv ? csvText : jsonText)(table, rows));
    else io.out(tableText(shownRows(table, rows)));
    return EXIT.done;
  },
});

export const markVerb = defineVerb({
  name: 'mark',
  group: 'Cluster',
  summary: "add a note to this head's history",
  words: 'TEXT…',
  details: "Every user of this head sees the note, in the charts of 'plumpos web' and in 'plumpos history marks'.",
  examples: ["plumpos mark 'sweep 7 started'"],
  options: {},
  run: async ({ positionals, io }) => {
    await agentClient(io.signal).history.mark(positionals.join(' '));
    return EXIT.done;
  },
});

/** Parses an age or an ISO 8601 date, and returns milliseconds since 1970. @throws PlumpError PLUMP_USAGE */
export function timeOf(text: string, now: number): number {
  const [, count, unit = ''] = /^(\d{1,9})([smhd])$/.exec(text) ?? [];
  if (count !== undefined) return Math.max(0, now - Number(count) * (UNIT_MS[unit] ?? 0));
  const [, date, time = '00:00'] =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d[\d:.]*(?:Z|[+-]\d\d:\d\d)?))?$/.exec(text) ?? [];
  const parsed = Date.parse(`${date}T${time}`);
  // Date.parse turns 30 February into a day in March.
  if (Number.isNaN(parsed) || !new Date(`${date}T00:00Z`).toISOString().startsWith(`${date}`))
    throw usage(`'${text}' is neither an age such as 2h nor a date such as '2026-03-01 14:30'`);
  return Math.max(0, parsed);
}

function usage(message: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos history: ${message}`);
}
