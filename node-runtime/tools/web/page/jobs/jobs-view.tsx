// The list of the user's jobs, with its filter, and the jobs that were started from this page.
import { useState } from 'preact/hooks';
import type { JobRow } from '../../wire.ts';
import type { ViewProps } from '../actions.ts';
import { countText, sentence } from '../format.ts';
import { type Column, SortedTable } from '../sorted-table.tsx';
import { JOB_COLUMNS } from './job-columns.tsx';

export function JobsView({ snapshot, actions }: ViewProps) {
  const { jobs, refusals, user, queued } = snapshot;
  const [filter, setFilter] = useState('');
  const shown = matching(jobs, filter);
  const total = jobs.filter(({ state }) => state !== 'queued').length + queued;
  const { pid, user: uid, ...others } = JOB_COLUMNS;
  const link = (job: JobRow) => (
    <button type="button" class="link row-link" aria-haspopup="dialog" onClick={() => actions.open(job.pid)}>
      {job.pid}
    </button>
  );
  const columns: Column<JobRow>[] = [
    { ...pid, cell: link },
    ...(user === 'root' ? [uid] : []),
    ...Object.values(others),
  ];
  return (
    <>
      <div class="toolbar">
        <input
          type="search"
          aria-label="Filter"
          placeholder="Command, host or state"
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
        <span class="muted">{`${shown.length < total ? `${shown.length} of ` : ''}${countText(total, 'job')}`}</span>
        {refusals.start !== undefined && <span class="tag wraps">{sentence(refusals.start)}</span>}
        <button
          type="button"
          class="primary end"
          disabled={refusals.start !== undefined}
          onClick={() => actions.open('start')}
        >
          Start a job
        </button>
      </div>
      <Runs snapshot={snapshot} actions={actions} />
      <div class="panel">
        {shown.length === 0 ? (
          <p class="empty">
            {jobs.length === 0
              ? 'There are no jobs. Start one here, or with plumpos run.'
              : 'No job matches the filter.'}
          </p>
        ) : (
          <SortedTable label="Jobs" columns={columns} rows={shown} keyOf={(job) => job.pid} />
        )}
      </div>
      {refusals.start === undefined && (
        <p class="muted small path">{`The output of the jobs that you start here stays in ${snapshot.outputDirectory}.`}</p>
      )}
    </>
  );
}

function matching(jobs: readonly JobRow[], filter: string): readonly JobRow[] {
  const words = filter
    .toLowerCase()
    .split(' ')
    .filter((word) => word !== '');
  const matches = ({ pid, host, state, locked, command }: JobRow) => {
    const text = `${pid} ${host} ${state} ${locked ? 'locked' : ''} ${command}`.toLowerCase();
    return words.every((word) => text.includes(word));
  };
  return words.length === 0 ? jobs : jobs.filter(matches);
}

/** An ended job is no longer in the table, so this list leads to its output. */
function Runs({ snapshot: { runs }, actions }: ViewProps) {
  if (runs.length === 0) return null;
  return (
    <section class="panel" aria-labelledby="runs-title">
      <h2 id="runs-title">Started from this page</h2>
      <ul class="rows">
        {runs.map(({ pid, command, status }) => (
          <li key={pid}>
            <button type="button" class="link" onClick={() => actions.open(pid)}>{`Output of ${pid}`}</button>
            <code class="cut">{command}</code>
            <span class="muted">{status === undefined ? 'not ended' : `exit status ${status}`}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
