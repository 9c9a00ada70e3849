// The columns of the job tables.
import type { JobRow } from '../../wire.ts';
import { sizeText, clockText, cpuText } from '../format.ts';
import type { Column } from '../sorted-table.tsx';

const ifPlaced = (job: JobRow, text: string) => (job.state === 'queued' ? '–' : text);

export const JOB_COLUMNS = {
  pid: { title: 'PID', value: ({ pid }) => pid },
  user: { title: 'UID', kind: 'extra', value: ({ uid }) => uid },
  host: { title: 'Host', kind: 'name', value: ({ host }) => host || '–' },
  state: { title: 'State', value: ({ state }) => state, cell: (job) => <JobState job={job} /> },
  use: {
    title: 'CPU',
    kind: 'number extra',
    value: ({ cpuPercent }) => cpuPercent ?? -1,
    cell: ({ cpuPercent }) => (cpuPercent === undefined ? '–' : `${cpuPercent} %`),
  },
  time: {
    title: 'CPU time',
    kind: 'number extra',
    value: ({ cpuMs }) => cpuMs,
    cell: (job) => ifPlaced(job, cpuText(job.cpuMs)),
  },
  memory: {
    title: 'Memory',
    kind: 'number extra',
    value: ({ memoryBytes }) => memoryBytes,
    cell: (job) => ifPlaced(job, sizeText(job.memoryBytes)),
  },
  started: {
    title: 'Started',
    kind: 'number extra',
    value: ({ started }) => started,
    cell: ({ started }) => clockText(started),
  },
  moves: { title: 'Moves', kind: 'number extra', value: ({ moves }) => moves },
  command: {
    title: 'Command',
    kind: 'wide',
    value: ({ command }) => command,
    cell: ({ command }) => <code title={command}>{command}</code>,
  },
} as const satisfies Record<string, Column<JobRow>>;

/** Returns the CSS classes of a job's dot. */
export function dotClass({ state, atHome, locked }: JobRow): string {
  return `dot ${state}${atHome ? ' home' : ''}${locked ? ' locked' : ''}`;
}

export function JobState({ job }: { readonly job: JobRow }) {
  const { state, locked } = job;
  return (
    <span class="state">
      <span class={dotClass(job)} />
      {locked ? `${state}, locked` : state}
    </span>
  );
}
