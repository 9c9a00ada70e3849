// One job of a sweep: its state, its output and the button that ends it.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { durationText } from '../../../../common/base/duration.ts';
import { jobStateText } from '../../../../common/display/sweep-text.ts';
import type { SweepView } from '../../../../common/model/job/submission.ts';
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

export function SweepJobPanel(props: JobProps) {
  const { sweep, job, version, onPick } = props;
  const path = job === undefined ? undefined : withQuery('sweeps/output', { number: sweep.number, job });
  const { data, error } = useFetched<SweepJobOutput>(path, OUTPUT_INTERVAL_MS, version);
  const section = useRef<HTMLElement>(null);
  // On a phone, the panel can be far from the job that was tapped.
  useLayoutEffect(() => {
    if (data !== undefined) section.current?.scrollIntoView({ block: 'nearest' });
  }, [data === undefined]);
  const pick = (event: SubmitEvent) => {
    event.preventDefault();
    onPick(Number(new FormData(event.target as HTMLFormElement).get('job')));
  };
  return (
    <section ref={section} class="panel sweep-job" aria-labelledby="sweep-job-title">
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
      {job === undefined && <p class="muted">Choose a job in the grid, in the list or by its number.</p>}
      {error !== undefined && <p class="reason">{sentence(error)}</p>}
      {data?.facts && <JobFacts facts={data.facts} act={props.act} />}
      {data && !data.facts && <p class="muted">This job is not running, and has no result so far.</p>}
      {data && <JobOutput {...data} command={`plumpos sweeps output ${sweep.number} --job ${job}`} />}
    </section>
  );
}

function JobFacts({ facts, act }: Pick<JobProps, 'act'> & { readonly facts: NonNullable<SweepJobOutput['facts']> }) {
  const [isAsking, setAsking] = useState(false);
  const { job, state, command, host, elapsedMs } = facts;
  const isRunning = state === 'running' || state === 'lost';
  return (
    <>
      <code class="command">{command}</code>
      <div class="buttons">
        <span>
          {[jobStateText(facts), host, elapsedMs && durationText(elapsedMs / 1000)].filter(Boolean).join(', ')}
        </span>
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
    </>
  );
}

function JobOutput({ facts, stdout, stderr, notice, command }: SweepJobOutput & { readonly command: string }) {
  return (
    <>
      {(facts !== undefined || stdout.text !== '') && <OutputText label="Output" text={stdout.text} />}
      {stderr.text !== '' && <h3>stderr</h3>}
      {stderr.text !== '' && <OutputText label="Error output" text={stderr.text} />}
      {stdout.skippedBytes + stderr.skippedBytes > 0 && (
        <p class="muted small">{`This is the end. '${command}' prints all.`}</p>
      )}
      {notice !== undefined && <p class="muted small">{sentence(notice)}</p>}
    </>
  );
}
