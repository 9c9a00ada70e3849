// Predicts when a job will end from the run times of its predecessors in the same batch.
import type { JobFacts } from '../offload/job-choice.ts';

/** The number of run times that are kept for each kind of job, and the number of kinds. */
const MAX_SAMPLES = 3;
const MAX_KINDS = 64;
/** Run times within this ratio of each other count as equal. */
const SAME_RATIO = 1.25;

/**
 * An old job is usually expected to live as long again. In a batch of equal jobs the opposite holds: the oldest is
 * nearly done, and a migration would only delay it.
 */
export class RunTimes {
  readonly #samples = new Map<string, readonly number[]>();

  /** Records a job that has ended on this member. One that migrated here says nothing about this member's speed. */
  ended(job: JobFacts, now: number): void {
    if (job.movedMs !== Number.NEGATIVE_INFINITY) return;
    const kind = kindOf(job);
    const samples = [...(this.#samples.get(kind) ?? []), now - job.startedMs].slice(-MAX_SAMPLES);
    this.#samples.delete(kind);
    this.#samples.set(kind, samples);
    const [oldest = ''] = this.#samples.keys();
    if (this.#samples.size > MAX_KINDS) this.#samples.delete(oldest);
  }

  /** Returns the seconds that the job still needs here, or undefined if its predecessors differ or it outlived them. */
  secondsLeft(job: JobFacts, now: number): number | undefined {
    const samples = this.#samples.get(kindOf(job));
    if (samples === undefined || job.movedMs !== Number.NEGATIVE_INFINITY) return undefined;
    const [shortest, age] = [Math.min(...samples), now - job.startedMs];
    if (Math.max(age, ...samples) > SAME_RATIO * shortest) return undefined;
    return Math.max(0, shortest - age) / 1000;
  }
}

function kindOf({ home, program = '' }: JobFacts): string {
  return `${home} ${program}`;
}
