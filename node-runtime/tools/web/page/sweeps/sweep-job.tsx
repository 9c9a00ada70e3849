// One job of a sweep: its state, its output and the button that ends it.
import { useState } from 'preact/hooks';
import { durationText } from '../../../../common/base/duration.ts';
import type { SweepJob, SweepView } from '../../../../common/model/job/submission.ts';
import type { SweepAction, SweepJobOutput } from '../../wire.ts';
import { withQuery } from '../api.ts';
import { sentence } from '../format.ts';
import { useFetched } from '../hooks.ts';
import { OutputText } from '../output-text.tsx';

const OUTPUT_INTERVAL_MS = 1000;

interface JobProps {
  readonly sweep: SweepView;
  readonly job: number | undefined;
  /** The output is fetched again when this changes. */
  readonly version: number;
  onPick(job: number): void;
  act(action: SweepAction): void;
}

export function stateText({ state, slow, text }: Omit<SweepJob, 'lastLines'>): string {
  return text ?? (slow === true ? `${state}, slow` : state);
}

export function SweepJobPanel(props: JobProps) {
  const { sweep, job, onPick } = props;
  const pick = (event: SubmitEvent) => {
    event.preventDefault();
    onPick(Number(new FormData(event.target as HTMLFormElement).get('job')));
  };
  return (
    <section class="panel sweep-job" aria-labelledby="sweep-job-title">
      <div class="toolbar">
        <h2 id="sweep-job-title">{job === undefined ? 'Output of one job' : `Job ${job}`}</h2>
        <form class="joined end" onSubmit={pick}>
          <input
            name="job"
            type="number"
            min={1}
            max={sweep.total}
            required
            aria-label="Job number"
            defaultValue={`${job ?? ''}`}
          />
          <button type="submit">Show</button>
        </form>
      </div>
      {job === undefined ? (
        <p class="muted">Choose a job in the grid, in the list or by its number.</p>
      ) : (
        <JobOutput {...props} job={job} />
      )}
    </section>
  );
}

function JobOutput({ sweep: { number }, job, version, act }: JobProps & { readonly job: number }) {
  const { data, error } = useFetched<SweepJobOutput>(
    withQuery('sweeps/output', { number, job }),
    OUTPUT_INTERVAL_MS,
    version,
  );
  const [isAsking, setAsking] = useState(false);
  if (data === undefined) return error === undefined ? null : <p class="reason">{sentence(error)}</p>;
  const { facts, stdout, stderr } = data;
  if (facts === undefined) return <p class="muted">This job has not run.</p>;
  const { state, command, host, elapsedMs } = facts;
  const isRunning = state === 'running' || state === 'lost';
  return (
    <>
      <code class="command">{command}</code>
      <div class="buttons">
        <span>{[stateText(facts), host, elapsedMs && durationText(elapsedMs / 1000)].filter(Boolean).join(', ')}</span>
        {isRunning && (
          <button type="button" class="danger end" aria-expanded={isAsking} onClick={() => setAsking(!isAsking)}>
            Kill…
          </button>
        )}
      </div>
      {isRunning && isAsking && (
        <div class="buttons confirm">
          <span>The job then counts as failed.</span>
          <button type="button" class="danger end" onClick={() => (setAsking(false), act({ action: 'kill', job }))}>
            {`Kill job ${job}`}
          </button>
        </div>
      )}
      <OutputText label="Output" text={stdout.text} />
      {stderr.text !== '' && <h3>stderr</h3>}
      {stderr.text !== '' && <OutputText label="Error output" text={stderr.text} />}
      {stdout.skippedBytes + stderr.skippedBytes > 0 && (
        <p class="muted small">{`This is the end. 'plumpos sweeps output ${number} --job ${job}' prints all.`}</p>
      )}
    </>
  );
}
