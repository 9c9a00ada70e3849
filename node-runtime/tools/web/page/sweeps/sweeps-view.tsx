// The user's detached sweeps, and the progress, jobs and controls of the chosen one.
import { useLayoutEffect, useState } from 'preact/hooks';
import { durationText } from '../../../../common/base/duration.ts';
import { jobStateText, shownState, sweepNotices } from '../../../../common/display/sweep-text.ts';
import type { SweepJob, SweepView } from '../../../../common/model/job/submission.ts';
import type { SweepAction, SweepPanel } from '../../wire.ts';
import type { ViewProps } from '../actions.ts';
import { withQuery } from '../api.ts';
import { sentence } from '../format.ts';
import { Chart, COLOURS } from '../history/chart.tsx';
import { useFetched } from '../hooks.ts';
import { JobGrid } from './job-grid.tsx';
import { SweepJobPanel } from './sweep-job.tsx';
import { byUrgency, SweepList } from './sweep-list.tsx';

const PANEL_INTERVAL_MS = 2000;

/** The view returns to this sweep after a visit to another view. */
let lastShown = 0;

/** The address names the shown sweep, as in `#sweeps/7`. */
export function SweepsView({ snapshot, actions }: ViewProps) {
  const { data: sweeps, error } = useFetched<readonly SweepView[]>('sweeps', PANEL_INTERVAL_MS);
  const number = Number(/^#sweeps\/(\d{1,15})$/.exec(location.hash)?.[1] ?? 0);
  const first = (sweeps?.find((sweep) => sweep.number === lastShown) ?? sweeps?.toSorted(byUrgency)[0])?.number;
  useLayoutEffect(() => {
    if (number !== 0) lastShown = number;
    else if (first !== undefined) location.replace(`#sweeps/${first}`);
  }, [number, first]);
  if (sweeps === undefined) return error === undefined ? null : <p class="warning">{sentence(error)}</p>;
  if (first === undefined)
    return <p class="panel empty">You have no detached sweeps. Start one with plumpos batch --detach.</p>;
  return number === 0 ? null : <Sweep {...{ number, sweeps, snapshot, actions }} />;
}

function Sweep({
  number,
  sweeps,
  snapshot,
  actions,
}: ViewProps & { readonly number: number; readonly sweeps: readonly SweepView[] }) {
  const [changes, setChanges] = useState(0);
  const { data, error } = useFetched<SweepPanel>(withQuery('sweeps/panel', { number }), PANEL_INTERVAL_MS, changes);
  // The answer for the previous sweep, or for one that was removed, stays until another one arrives.
  const panel = data?.number === number && sweeps.some((sweep) => sweep.number === number) ? data : undefined;
  const act = (action: SweepAction) =>
    void actions.steerSweep(number, action).then(() => setChanges((count) => count + 1));
  const { change, start } = snapshot.refusals;
  const warnings =
    error === undefined ? panel && [...sweepNotices(panel), ...(panel.advice?.match(/.+/g) ?? [])] : [error];
  return (
    <>
      <SweepList
        sweeps={sweeps.map((sweep) => (sweep.number === number && panel) || sweep)}
        shown={number}
        now={snapshot.time}
      />
      {panel && (
        <Controls
          key={`controls ${number}`}
          panel={panel}
          refusal={panel.ended === undefined ? change : start}
          act={act}
        />
      )}
      {warnings?.map((text) => (
        <p key={text} class="warning">
          {sentence(text)}
        </p>
      ))}
      {panel && <Jobs key={number} panel={panel} version={changes} act={change === undefined ? act : undefined} />}
    </>
  );
}

interface JobsProps {
  readonly panel: SweepPanel;
  readonly version: number;
  /** Undefined if the page is read-only. */
  readonly act: ((action: SweepAction) => void) | undefined;
}

function Jobs({ panel, version, act }: JobsProps) {
  const [job, setJob] = useState<number>();
  const onPick = act && setJob;
  return (
    <div class="sweep">
      <JobGrid grid={panel.grid} total={panel.total} chosen={job} onPick={onPick} />
      <Timeline panel={panel} />
      <ListedJobs panel={panel} onPick={onPick} />
      {act && <SweepJobPanel key={job} sweep={panel} job={job} version={version} onPick={setJob} act={act} />}
    </div>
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
  // The second click of a double click would hit the button that has taken the place of the first.
  const dropRepeat = (event: MouseEvent) => event.detail > 1 && event.stopPropagation();
  return (
    <fieldset class="toolbar" disabled={refusal !== undefined} onClickCapture={dropRepeat}>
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
        <span class={shownState(job)}>{jobStateText(job)}</span>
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
