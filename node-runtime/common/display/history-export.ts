// Exports a table of the history as CSV or JSON, for `plumpos history` and the web page.
import { withoutControls } from '../base/controls.ts';
import { HISTORY_PAGE, type HistoryRecords, type HistoryView, type Period } from '../model/history.ts';

/** The columns of each exported table. */
const EXPORT_COLUMNS = {
  load: ['time', 'seconds', 'member', 'load', 'peakLoad', 'utilisation', 'usedMB', 'peakUsedMB', 'memoryMB'],
  queue: ['time', 'seconds', 'running', 'queued'],
  jobs: ['since', 'until', 'job', 'pid', 'uid', 'host', 'moves', 'cpuMs', 'memoryBytes', 'command', 'label'],
  ended: [
    'time',
    'job',
    'pid',
    'uid',
    'hosts',
    'queuedMs',
    'elapsedMs',
    'cpuMs',
    'peakBytes',
    'status',
    'cause',
    'command',
    'text',
    'label',
  ],
  moves: ['time', 'job', 'pid', 'uid', 'source', 'target', 'why', 'bytes', 'frozenMs', 'totalMs'],
  marks: ['time', 'uid', 'text'],
} as const;
export type ExportTable = keyof typeof EXPORT_COLUMNS;
export const EXPORT_TABLES = Object.keys(EXPORT_COLUMNS) as ExportTable[];

type Cell = string | number | readonly string[] | null;
/** One exported row, in the order of its table's columns. */
export type ExportRow = readonly Cell[];

const TIME_COLUMNS: ReadonlySet<string> = new Set(['time', 'since', 'until']);

/** Returns all rows of a table within the period, oldest first. Times are in ISO 8601. */
export async function exportRows(history: HistoryView, table: ExportTable, period: Period): Promise<ExportRow[]> {
  const iso = (time: number) => new Date(time).toISOString();
  if (table === 'load' || table === 'queue')
    return (await history.samples(period)).flatMap(({ time, seconds, running, queued, members }): ExportRow[] =>
      table === 'queue' ? [[iso(time), seconds, running, queued]] : members.map((row) => [iso(time), seconds, ...row]),
    );
  const records = (await allRecords(history, table, period)) as unknown as Record<string, Cell>[];
  return records.map((record) =>
    EXPORT_COLUMNS[table].map((name) => (TIME_COLUMNS.has(name) ? iso(Number(record[name])) : (record[name] ?? null))),
  );
}

/** Reads all pages of a table, and returns the records oldest first. */
export async function allRecords<T extends keyof HistoryRecords>(
  history: HistoryView,
  table: T,
  period: Period,
): Promise<HistoryRecords[T][]> {
  const records: HistoryRecords[T][] = [];
  for (;;) {
    const before = records.at(-1)?.row;
    const page = await history.records(table, before === undefined ? period : { ...period, before });
    records.push(...page);
    if (page.length < HISTORY_PAGE) return records.toReversed();
  }
}

/** Returns the rows of a table for a terminal, titles first. A job's label takes the place of its command there. */
export function shownRows(table: ExportTable, rows: readonly ExportRow[]): (readonly string[])[] {
  const titles: readonly string[] = EXPORT_COLUMNS[table];
  const shown = titles.filter((title) => title !== 'label');
  const cellOf = (row: ExportRow, title: string) => cellText(row[titles.indexOf(title)] ?? null);
  const shownCell = (row: ExportRow, title: string) =>
    (title === 'command' && cellOf(row, 'label')) || cellOf(row, title);
  return [shown, ...rows.map((row) => shown.map((title) => shownCell(row, title)))];
}

/** Returns a cell as one line of text. */
function cellText(cell: Cell): string {
  if (typeof cell === 'number') return String(cell);
  return withoutControls(typeof cell === 'string' ? cell : (cell ?? []).join(' '));
}

/** Returns the rows as CSV (RFC 4180) with a header line. */
export function csvText(table: ExportTable, rows: readonly ExportRow[]): string {
  return [EXPORT_COLUMNS[table], ...rows].map((row) => `${row.map(csvField).join(',')}\r\n`).join('');
}

/** Returns the rows as one JSON array of objects. */
export function jsonText(table: ExportTable, rows: readonly ExportRow[]): string {
  const objects = rows.map((row) => Object.fromEntries(EXPORT_COLUMNS[table].map((name, at) => [name, row[at]])));
  return `${JSON.stringify(objects)}\n`;
}

/**
 * A spreadsheet evaluates a field that begins with =, +, - or @, even in quotes, so such a field gets a leading
 * apostrophe. Control characters become spaces, because CSV is also printed on terminals.
 */
function csvField(value: Cell): string {
  if (typeof value === 'number') return String(value);
  const text = cellText(value).replace(/^(?=\s*[=+\-@])/, "'");
  return /[",;]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
