// The user's detached sweeps, and the progress, jobs and controls of the chosen one.
import { useState } from 'preact/hooks';
import { durationText } from '../../../../common/base/duration.ts';
import type { SweepJob, SweepView } from '../../../../common/model/job/submission.ts';
import type { SweepAction, SweepPanel } from '../../wire.ts';
import type { ViewProps } from '../actions.ts';
import { withQuery } from '../api.ts';
import { dateText, sentence } from '../format.ts';
import { Chart, COLOURS } from '../history/chart.tsx';
import { useFetched } from '../hooks.ts';
import { JobGrid } from './job-grid.tsx';
import { stateText, SweepJobPanel } from './sweep-job.tsx';

const PANEL_INTERVAL_MS = 2000;

export function SweepsView({ snapshot, actions }: ViewProps) {
  const { sweeps } = snapshot;
  const [chosen, choose] = useState<number>();
  const shown = sweeps.find(({ number }) => number === chosen) ?? sweeps[0];
  if (shown === undefined)
    return <p class="panel empty">You have no detached sweeps. Start one with plumpos batch --detach.</p>;
  return (
    <>
      <section class="panel" aria-label="Detached sweeps">
        <ul class="rows sweeps">
          {sweeps.map((sweep) => (
            <li key={sweep.number}>
              <button type="button" aria-pressed={sweep === shown} onClick={() => choose(sweep.number)}>
                {`Sweep ${sweep.number}`}
              </button>
              <code class="cut">{sweep.command}</code>
              <progress aria-label={`Progress of sweep ${sweep.number}`} max={sweep.total || 1} value={sweep.done} />
              <span class="muted">{statusText(sweep, snapshot.time)}</span>
            </li>
          ))}
        </ul>
      </section>
      <Sweep key={shown.number} number={shown.number} snapshot={snapshot} actions={actions} />
    </>
  );
}

function statusText({ state, paused, done, total, failed, expectedEnd, ended, text }: SweepView, now: number): string {
  const counts = `${done} of ${total}${failed > 0 ? `, ${failed} failed` : ''}`;
  if (paused === true) return `${counts}; paused`;
  // A job that hangs lets the expected end pass.
  const end = ended ?? (Date.parse(expectedEnd ?? '') > now ? expectedEnd : undefined);
  const label = ended === undefined && end !== undefined ? 'expected end' : state;
  return `${counts}; ${label}${end === undefined ? '' : ` ${dateText(Date.parse(end))}`}${text === undefined ? '' : `: ${text}`}`;
}

function Sweep({ number, snapshot, actions }: ViewProps & { readonly number: number }) {
  const [changes, setChanges] = useState(0);
  const [job, setJob] = useState<number>();
  const { data: panel, error } = useFetched<SweepPanel>(
    withQuery('sweeps/panel', { number }),
    PANEL_INTERVAL_MS,
    changes,
  );
  const act = (action: SweepAction) =>
    void actions.steerSweep(number, action).then(() => setChanges((count) => count + 1));
  if (panel === undefined) return error === undefined ? null : <p class="warning">{sentence(error)}</p>;
  const { change, start } = snapshot.refusals;
  const onPick = change === undefined ? setJob : undefined;
  return (
    <>
      <Controls panel={panel} refusal={panel.ended === undefined ? change : start} act={act} />
      <div class="sweep">
        <JobGrid grid={panel.grid} total={panel.total} chosen={job} onPick={onPick} />
        <Timeline panel={panel} />
        <ListedJobs panel={panel} onPick={onPick} />
        {onPick && <SweepJobPanel key={job} sweep={panel} job={job} version={changes} onPick={onPick} act={act} />}
      </div>
    </>
  );
}

interface ControlProps {
  readonly panel: SweepPanel;
  readonly refusal: string | undefined;
  act(action: SweepAction): void;
}

function Controls({ panel: { number, paused, ended, throttle, state }, refusal, act }: ControlProps) {
  const setLimit = (event: SubmitEvent) => {
    event.preventDefault();
    const { value } = (event.target as HTMLFormElement).elements.namedItem('jobs') as HTMLInputElement;
    act({ action: 'throttle', jobs: value.trim() || 'default' });
  };
  return (
    <fieldset class="toolbar" disabled={refusal !== undefined}>
      <legend class="unseen">Actions</legend>
      <h2>{`Sweep ${number}`}</h2>
      {ended === undefined && (
        <>
          <button type="button" onClick={() => act({ action: paused === true ? 'continue' : 'pause' })}>
            {paused === true ? 'Continue' : 'Pause'}
          </button>
          <form class="joined" onSubmit={setLimit}>
            <input
              key={throttle}
              name="jobs"
              size={12}
              aria-label="Jobs at a time"
              placeholder="Jobs at a time"
              defaultValue={throttle ?? ''}
            />
            <button type="submit">Set limit</button>
          </form>
        </>
      )}
      {ended !== undefined && state !== 'done' && (
        <button type="button" onClick={() => act({ action: 'retry' })}>
          Retry failed and missing jobs
        </button>
      )}
      {refusal !== undefined && <span class="tag wraps">{sentence(refusal)}</span>}
    </fieldset>
  );
}

function Timeline({ panel: { timeline } }: { readonly panel: SweepPanel }) {
  const time = timeline.map(([at]) => at);
  const lines = [
    { label: 'Ended', values: timeline.map(([, done]) => done), colour: COLOURS.green, shape: 'area' },
    { label: 'Failed', values: timeline.map(([, , failed]) => failed), colour: COLOURS.red },
  ] as const;
  return (
    <Chart title="Progress" lines={lines} summary={{ time, from: time[0] ?? 0, to: time.at(-1) ?? 0, marks: [] }} />
  );
}

function ListedJobs({
  panel,
  onPick,
}: {
  readonly panel: SweepPanel;
  readonly onPick: ((job: number) => void) | undefined;
}) {
  const { jobs, running, failed, interrupted } = panel;
  const more = running + failed + interrupted - jobs.length;
  const row = (job: SweepJob) => (
    <li key={job.job}>
      {onPick ? (
        <button type="button" class="link" onClick={() => onPick(job.job)}>{`Job ${job.job}`}</button>
      ) : (
        <span>{`Job ${job.job}`}</span>
      )}
      <span class="move">
        <code class="cut">{job.command}</code>
        <small class="cut muted">{job.lastLines.at(-1)}</small>
      </span>
      <span class="move number">
        <span class={job.slow === true ? 'slow' : job.state}>{stateText(job)}</span>
        <small class="muted">
          {[job.host, job.elapsedMs && durationText(job.elapsedMs / 1000)].filter(Boolean).join(', ')}
        </small>
      </span>
    </li>
  );
  return (
    <section class="panel" aria-labelledby="listed-title">
      <h2 id="listed-title">Running and failed jobs</h2>
      {jobs.length === 0 ? <p class="muted">There are none.</p> : <ul class="rows">{jobs.map(row)}</ul>}
      {more > 0 && jobs.length > 0 && <p class="muted small">{`The grid has ${more} more.`}</p>}
    </section>
  );
}
