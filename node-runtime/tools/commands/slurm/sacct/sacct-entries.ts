// Turns a job into the lines of sacct: its own, and one for each step.
import type { Store } from '../../../client/store/store.ts';
import { directoriesOf, readSteps, type Step } from '../job-directory.ts';
import type { Entry } from './sacct-fields.ts';
import type { Line } from '../task-lines.ts';
import type { State } from '../tasks.ts';

export function stepEntries(store: Store | undefined, job: Entry): Entry[] {
  if (job.started === null) return [];
  const batch = { id: 'batch', name: 'batch', tasks: 1, cpus: job.definition.cpus };
  // The steps are stored together with the job's result.
  const steps =
    job.ended === null
      ? directoriesOf(job.id).flatMap(readSteps)
      : (store?.all<Step>('SELECT * FROM steps WHERE id = ? ORDER BY step', job.id) ?? []);
  return [{ ...job, step: batch }, ...steps.map((step) => entryOf(job, step))];
}

function entryOf(job: Entry, step: Step): Entry {
  const { started, status, signal, name, tasks, cpus } = step;
  const ended = step.ended ?? job.ended;
  const seconds = Math.max(0, Math.floor(((ended ?? Date.now()) - started) / 1000));
  const facts = { state: stateOf(job, step), started, ended, seconds, status, signal, cpuMs: null, peakBytes: null };
  return { ...job, ...facts, step: { id: `${step.step}`, name, tasks, cpus } };
}

function stateOf(job: Line, { ended, status, signal }: Step): State {
  if (ended === null) return job.ended === null ? 'RUNNING' : 'CANCELLED';
  if (signal !== 0) return 'CANCELLED';
  return status === 0 ? 'COMPLETED' : 'FAILED';
}
