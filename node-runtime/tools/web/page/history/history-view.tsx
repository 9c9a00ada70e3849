// The history: charts of a period, the cluster at one moment of it, marks, statistics and export.
import { useState } from 'preact/hooks';
import { EXPORT_TABLES } from '../../../../common/display/history-export.ts';
import { MAX_MARK_LENGTH, type Period } from '../../../../common/model/history.ts';
import type { HistorySummary, MemberStatistics, Spread } from '../../wire.ts';
import type { Actions, ViewProps } from '../actions.ts';
import { withQuery } from '../api.ts';
import { dateText, megabytesText, sentence } from '../format.ts';
import { memo, useFetched } from '../hooks.ts';
import { type Column, SortedTable } from '../sorted-table.tsx';
import { Chart, COLOURS, type Line } from './chart.tsx';
import { EndedJobs } from './ended-jobs.tsx';
import { Past } from './past.tsx';

const MINUTE = 60_000;
const RANGES = {
  '15 min': 15 * MINUTE,
  '1 h': 60 * MINUTE,
  '24 h': 1440 * MINUTE,
  '7 d': 10_080 * MINUTE,
  '30 d': 43_200 * MINUTE,
};
const MIN_ZOOM_MS = 30_000;
/** Each refresh reads all samples of all members, so large clusters and long periods refresh less often. */
const refreshMs = (last: number, members: number) => Math.max(5000, Math.min(last / 720, 10 * MINUTE), 200 * members);

const number = (
  title: string,
  key: Exclude<keyof MemberStatistics, 'name'>,
  kind: string,
  text: (value: number) => string = String,
): Column<MemberStatistics> => ({
  title,
  kind: `number ${kind}`,
  value: (row) => row[key],
  cell: (row) => text(row[key]),
});
const percent = (value: number) => `${value} %`;
const STATISTICS: readonly Column<MemberStatistics>[] = [
  { title: 'Member', kind: 'wide', value: ({ name }) => name },
  number('Up', 'upPercent', '', percent),
  number('Mean load', 'meanLoad', ''),
  number('Peak load', 'peakLoad', ''),
  number('CPU use', 'meanUtilisation', 'extra', percent),
  number('Mean memory', 'meanUsedMB', 'extra', megabytesText),
  number('Peak memory', 'peakUsedMB', 'extra', megabytesText),
  number('Moves in', 'arrived', 'extra'),
  number('Moves out', 'left', 'extra'),
];

interface HistoryProps {
  readonly home: string;
  readonly memberCount: number;
  readonly isReadOnly: boolean;
  readonly actions: Actions;
}

export function HistoryView({ snapshot: { home, members, refusals }, actions }: ViewProps) {
  return (
    <History home={home} memberCount={members.length} isReadOnly={refusals.change !== undefined} actions={actions} />
  );
}

/** The history does not depend on the live snapshots, so they do not render it again. */
const History = memo(({ home, memberCount, isReadOnly, actions }: HistoryProps) => {
  const [last, setLast] = useState(RANGES['15 min']);
  const [zoom, setZoom] = useState<Period>();
  const [member, setMember] = useState('');
  const [picked, setPicked] = useState<number>();
  const [marksAdded, setMarksAdded] = useState(0);
  const path = withQuery('history', { ...(zoom ?? { last }), member });
  const { data: summary, error } = useFetched<HistorySummary>(
    path,
    zoom ? undefined : refreshMs(last, memberCount),
    marksAdded,
  );
  const moment = summary && picked !== undefined && picked >= summary.from && picked <= summary.to ? picked : undefined;
  const zoomTo = ({ from, to }: Period) => setZoom({ from: Math.min(from, to - MIN_ZOOM_MS), to });
  const addMark = (text: string) => actions.mark(text).finally(() => setMarksAdded((count) => count + 1));
  const pick = (time: number) => setPicked(Math.round(time));
  const choose = (ms: number) => (setLast(ms), setZoom(undefined));
  const zoomIn = () => summary && zoomTo(halved(summary, moment));
  return (
    <>
      <div class="toolbar">
        <PeriodButtons last={last} isZoomed={zoom !== undefined} onChoose={choose} onZoomIn={zoomIn} />
        <select aria-label="Member to plot" value={member} onChange={(event) => setMember(event.currentTarget.value)}>
          <option value="">Plot a member…</option>
          {summary?.members.map(({ name }) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
        {summary && <Export period={zoom ?? { last }} actions={actions} />}
      </div>
      {error !== undefined && <p class="warning">{sentence(error)}</p>}
      {summary && (
        <>
          <div class="charts">
            {chartsOf(summary, member).map(([title, lines]) => (
              <Chart key={title} {...{ title, lines, summary, moment }} onZoom={zoomTo} onPick={pick} />
            ))}
          </div>
          <Past summary={summary} moment={moment} home={home} onPick={setPicked} />
          <div class="below">
            <section class="panel" aria-labelledby="statistics-title">
              <h2 id="statistics-title">{`Members from ${dateText(summary.from)} to ${dateText(summary.to)}`}</h2>
              <SortedTable label="Statistics" columns={STATISTICS} rows={summary.members} keyOf={({ name }) => name} />
            </section>
            <Marks summary={summary} onPick={setPicked} onAdd={isReadOnly ? undefined : addMark} />
          </div>
          <EndedJobs jobs={summary.ended} />
        </>
      )}
    </>
  );
});

/** Returns half of a period, around a moment or at its end. */
function halved({ from, to }: Period, centre = to): Period {
  return { from: Math.round((from + centre) / 2), to: Math.round((to + centre) / 2) };
}

interface PeriodProps {
  readonly last: number;
  readonly isZoomed: boolean;
  /** Shows the last `ms` milliseconds, without zoom. */
  onChoose(ms: number): void;
  onZoomIn(): void;
}

function PeriodButtons({ last, isZoomed, onChoose, onZoomIn }: PeriodProps) {
  return (
    <>
      <div class="joined" role="group" aria-label="Period">
        {Object.entries(RANGES).map(([name, ms]) => (
          <button key={name} type="button" aria-pressed={!isZoomed && ms === last} onClick={() => onChoose(ms)}>
            {name}
          </button>
        ))}
      </div>
      <div class="joined">
        <button type="button" onClick={onZoomIn}>
          Zoom in
        </button>
        <button type="button" disabled={!isZoomed} onClick={() => onChoose(last)}>
          Reset zoom
        </button>
      </div>
    </>
  );
}

function chartsOf(summary: HistorySummary, member: string): (readonly [title: string, lines: readonly Line[]])[] {
  const spread = ({ mean, max, chosen }: Spread, colour: string): Line[] => [
    { label: 'Mean', values: mean, colour, shape: 'area' },
    { label: 'Highest', values: max, colour: COLOURS.amber },
    ...(member === '' ? [] : [{ label: member, values: chosen, colour: COLOURS.green }]),
  ];
  const jobs: Line[] = [
    { label: 'Running', values: summary.running, colour: COLOURS.green, shape: 'area' },
    { label: 'Waiting', values: summary.queued, colour: COLOURS.amber },
  ];
  return [
    ['Load', spread(summary.load, COLOURS.violet)],
    ['Memory used, in %', spread(summary.memory, COLOURS.blue)],
    ['Jobs', jobs],
    ['Migrations', [{ label: 'Migrations', values: summary.moves, colour: COLOURS.violet, shape: 'bars' }]],
  ];
}

function Export({
  period,
  actions,
}: {
  readonly period: Period | { readonly last: number };
  readonly actions: Actions;
}) {
  const [table, setTable] = useState('load');
  const save = (format: string) =>
    actions.save(withQuery('history/export', { table, format, ...period }), `plumpos-${table}.${format}`);
  return (
    <div class="joined end">
      <select aria-label="Table to export" value={table} onChange={(event) => setTable(event.currentTarget.value)}>
        {EXPORT_TABLES.map((name) => (
          <option key={name} value={name}>{`Export ${name}`}</option>
        ))}
      </select>
      <button type="button" onClick={() => save('csv')}>
        CSV
      </button>
      <button type="button" onClick={() => save('json')}>
        JSON
      </button>
    </div>
  );
}

interface MarksProps {
  readonly summary: HistorySummary;
  onPick(time: number): void;
  /** Undefined if the page is read-only. */
  readonly onAdd: ((text: string) => Promise<boolean>) | undefined;
}

function Marks({ summary: { marks }, onPick, onAdd }: MarksProps) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.target as HTMLFormElement;
    void onAdd?.(new FormData(form).get('text') as string).then((isAdded) => isAdded && form.reset());
  };
  return (
    <section class="panel marks" aria-labelledby="marks-title">
      <h2 id="marks-title">Marks</h2>
      {onAdd && (
        <form class="joined" onSubmit={submit}>
          <input
            name="text"
            aria-label="Text of the mark"
            placeholder="What happens now?"
            required
            maxLength={MAX_MARK_LENGTH}
            autocomplete="off"
          />
          <button type="submit">Add mark</button>
        </form>
      )}
      {marks.length === 0 && <p class="muted">This period has no marks.</p>}
      <ol class="rows">
        {marks.toReversed().map(({ row, time, text }) => (
          <li key={row}>
            <button type="button" class="link" onClick={() => onPick(time)}>
              {dateText(time)}
            </button>
            <span class="text">{text}</span>
          </li>
        ))}
      </ol>
    </section>
  );
}
