// The jobs that ended in a period, with what they used and why they ended.
import { durationText } from '../../../../common/base/duration.ts';
import type { HistoryEnd } from '../../../../common/model/history.ts';
import type { EndCause } from '../../../../common/model/job/job.ts';
import { MAX_ENDED_SHOWN } from '../../wire.ts';
import { dateText, millisecondsText, sentence, sizeText } from '../format.ts';
import { type Column, SortedTable } from '../sorted-table.tsx';

const CAUSES: Readonly<Record<EndCause, string>> = {
  exit: 'exited',
  signal: 'killed',
  memory: 'out of memory',
  saved: 'saved',
  lost: 'lost',
  unstarted: 'not started',
};

const duration = (title: string, key: 'queuedMs' | 'elapsedMs' | 'cpuMs', kind: string): Column<HistoryEnd> => ({
  title,
  kind: `number ${kind}`,
  value: (job) => job[key],
  cell: (job) => (job[key] < 600_000 ? millisecondsText(job[key]) : durationText(job[key] / 1000)),
});

const COLUMNS: readonly Column<HistoryEnd>[] = [
  // The first column gives the initial order, and the newest job should come first.
  { title: 'Ended', kind: 'extra', value: ({ time }) => -time, cell: ({ time }) => dateText(time) },
  { title: 'PID', kind: 'number extra', value: ({ pid }) => pid },
  { title: 'Hosts', kind: 'extra hosts', value: ({ hosts }) => hosts.join(' → ') },
  duration('Queued', 'queuedMs', 'extra'),
  duration('Elapsed', 'elapsedMs', 'extra'),
  duration('CPU time', 'cpuMs', 'extra'),
  { title: 'Peak', kind: 'number', value: ({ peakBytes }) => peakBytes, cell: ({ peakBytes }) => sizeText(peakBytes) },
  {
    title: 'Status',
    value: ({ status }) => status ?? -1,
    cell: ({ status, cause }) => (
      <span class={status === 0 && cause === 'exit' ? undefined : 'failed'}>{`${status ?? '–'} ${CAUSES[cause]}`}</span>
    ),
  },
  {
    title: 'Command',
    kind: 'wide',
    value: ({ command, label }) => label || command,
    cell: ({ command, label, text }) => (
      <>
        <code title={label || command}>{label || command}</code>
        {text !== '' && <p class="muted">{sentence(text)}</p>}
      </>
    ),
  },
];

export function EndedJobs({ jobs }: { readonly jobs: readonly HistoryEnd[] }) {
  return (
    <section class="panel ended" aria-labelledby="ended-title">
      <h2 id="ended-title">{jobs.length < MAX_ENDED_SHOWN ? 'Ended jobs' : `The last ${jobs.length} ended jobs`}</h2>
      {jobs.length === 0 ? (
        <p class="muted">No job ended in this period.</p>
      ) : (
        <SortedTable label="Ended jobs" columns={COLUMNS} rows={jobs} keyOf={({ row }) => row} />
      )}
    </section>
  );
}
