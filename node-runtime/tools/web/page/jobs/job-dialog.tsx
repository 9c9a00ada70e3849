// The details of one job, and the menu of everything that can be done to it.
import { useRef, useState } from 'preact/hooks';
import type { HistoryMove } from '../../../../common/model/history.ts';
import type { JobDetails, JobRow, Output, RunRow } from '../../wire.ts';
import type { Actions, ViewProps } from '../actions.ts';
import { withQuery } from '../api.ts';
import { sizeText, clockText, cpuText, dateText, millisecondsText, MOVE_REASONS, sentence } from '../format.ts';
import { useFetched } from '../hooks.ts';
import { OutputText } from '../output-text.tsx';
import { JobState } from './job-columns.tsx';
import { detailsPath, refusalOf } from './targets.ts';

/** The details ask every member for its load. */
const DETAILS_INTERVAL_MS = 10_000;
const OUTPUT_INTERVAL_MS = 1000;

interface JobProps {
  readonly job: JobRow;
  readonly details: JobDetails | undefined;
  readonly actions: Actions;
}

export function JobDialog({ pid, snapshot, actions }: ViewProps & { readonly pid: number }) {
  const job = snapshot.jobs.find((candidate) => candidate.pid === pid);
  const run = snapshot.runs.find((candidate) => candidate.pid === pid);
  const version = `${job?.host} ${job?.state} ${job?.locked}`;
  const { data: details } = useFetched<JobDetails>(job && detailsPath(job), DETAILS_INTERVAL_MS, version);
  const command = useRef('');
  command.current = run?.command ?? job?.command ?? command.current;
  const { change } = snapshot.refusals;
  return (
    <>
      <h2 id="dialog-title">{`Job ${pid}`}</h2>
      <code class="command">{command.current}</code>
      {job === undefined ? <p class="outcome">{outcomeOf(run)}</p> : <Facts job={job} />}
      {run && <OutputBox run={run} />}
      {job && change !== undefined && <p class="muted">{sentence(change)}</p>}
      {job && (
        <fieldset disabled={change !== undefined}>
          <legend class="unseen">Actions</legend>
          <Controls job={job} details={details} actions={actions} />
          {job.state !== 'queued' && <Targets job={job} details={details} snapshot={snapshot} actions={actions} />}
        </fieldset>
      )}
      {details && <Migrations moves={details.moves} />}
    </>
  );
}

function outcomeOf(run: RunRow | undefined): string {
  if (run === undefined) return 'The job has ended.';
  return run.status === undefined ? 'The job is being submitted.' : `The job has ended with exit status ${run.status}.`;
}

function Facts({ job }: { readonly job: JobRow }) {
  const facts = [
    ['State', <JobState key="state" job={job} />],
    ['Host', job.host === '' ? '–' : `${job.host}${job.atHome ? ' (home)' : ''}`],
    [job.state === 'queued' ? 'Queued' : 'Started', dateText(job.started)],
    ['CPU', job.cpuPercent === undefined ? '–' : `${job.cpuPercent} %`],
    ['CPU time', cpuText(job.cpuMs)],
    ['Memory', sizeText(job.memoryBytes)],
  ] as const;
  return (
    <dl class="job-facts">
      {facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

function Controls({ job: { pid, state, locked = false }, details, actions }: JobProps) {
  const [isKilling, setKilling] = useState(false);
  const isStopped = state === 'stopped';
  const kill = (signal: 'SIGTERM' | 'SIGKILL') => (setKilling(false), actions.signal(pid, signal));
  const renice = (event: SubmitEvent) => {
    event.preventDefault();
    actions.renice(pid, Number(new FormData(event.target as HTMLFormElement).get('nice')));
  };
  return (
    <>
      <div class="buttons">
        {state !== 'queued' && (
          <>
            <button type="button" onClick={() => actions.signal(pid, isStopped ? 'SIGCONT' : 'SIGSTOP')}>
              {isStopped ? 'Continue' : 'Stop'}
            </button>
            <button type="button" onClick={() => actions.lock(pid, !locked)}>
              {locked ? 'Unlock' : 'Lock'}
            </button>
            <form class="joined" onSubmit={renice}>
              <input
                key={details?.nice}
                name="nice"
                type="number"
                min={-20}
                max={19}
                required
                aria-label="Nice value"
                defaultValue={`${details?.nice ?? ''}`}
              />
              <button type="submit">Renice</button>
            </form>
          </>
        )}
        <button type="button" class="danger end" aria-expanded={isKilling} onClick={() => setKilling(!isKilling)}>
          Kill…
        </button>
      </div>
      {isKilling && (
        <div class="buttons confirm">
          <span>Its unsaved work is lost.</span>
          <button type="button" class="danger end" onClick={() => kill('SIGTERM')}>
            Send SIGTERM
          </button>
          <button type="button" class="danger" onClick={() => kill('SIGKILL')}>
            Send SIGKILL
          </button>
        </div>
      )}
    </>
  );
}

/** The equivalent of a drag. A refused target stays focusable, so that a keyboard user hears its reason. */
function Targets({ job, details, snapshot, actions }: JobProps & ViewProps) {
  const reasons = details?.reasons ?? [];
  const target = (id: string, name: string, note: string, isRefused: boolean) => (
    <li key={id}>
      <button type="button" aria-disabled={isRefused} onClick={() => isRefused || actions.migrate(job.pid, id)}>
        <strong class="cut">{name}</strong> <small>{note}</small>
      </button>
    </li>
  );
  return (
    <>
      <h3>Move to</h3>
      {reasons.length > 0 ? (
        <p class="reason">{`The job cannot move: ${reasons.join('; ')}.`}</p>
      ) : (
        <ul class="targets">
          {target('home', 'Home', job.atHome ? 'the job is here' : snapshot.home, job.atHome)}
          {target('best', 'Best', 'the least busy member', false)}
          {snapshot.members
            .filter(({ self }) => !self)
            .map((member) => {
              const reason = refusalOf(member, job, details);
              return target(member.id, member.name, reason ?? `load ${member.load ?? '–'}`, reason !== undefined);
            })}
        </ul>
      )}
    </>
  );
}

function Migrations({ moves }: { readonly moves: readonly HistoryMove[] }) {
  return (
    <>
      <h3>Migrations</h3>
      {moves.length === 0 && <p class="muted">None is recorded.</p>}
      <ol class="rows" aria-label="Migrations of this job">
        {moves.map(({ row, time, source, target, why, bytes, frozenMs, totalMs }) => (
          <li key={row}>
            <time class="muted" title={dateText(time)}>
              {clockText(time)}
            </time>
            <span class="move">
              <span class="cut">{`${source} → ${target}`}</span>
              <small class="muted">{`${MOVE_REASONS[why] ?? why}, ${sizeText(bytes)} in ${millisecondsText(totalMs)}`}</small>
            </span>
            <span>{`frozen ${millisecondsText(frozenMs)}`}</span>
          </li>
        ))}
      </ol>
    </>
  );
}

function OutputBox({ run: { pid, file, status } }: { readonly run: RunRow }) {
  const everyMs = status === undefined ? OUTPUT_INTERVAL_MS : undefined;
  const { data, error } = useFetched<Output>(withQuery('jobs/output', { pid }), everyMs);
  return (
    <>
      <h3>Output</h3>
      <OutputText label="Output" text={data?.text} />
      <p class="muted small">{error ?? `${data?.skippedBytes ? 'This is the end of' : 'It is saved in'} ${file}`}</p>
    </>
  );
}
