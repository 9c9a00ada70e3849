// Detects jobs that get far less CPU time than their host's load report promises.

/** A job is starved when it gets less than `minWork` of its promised CPU share over `judgeMs`. */
export const STARVATION = { minWork: 0.25, judgeMs: 10_000 } as const;

/** A job's cumulative counters, as its host reports them. */
export interface CpuSample {
  /** The CPU time that it has used on this host. */
  readonly cpuMs: number;
  /** The time for which it was runnable but had to wait. */
  readonly waitedMs: number;
}

/** The current measurement window of a job. It begins at the first report, or when the previous window ends. */
interface SampleWindow {
  /** Identifies the copy of the job. */
  readonly copy: string;
  readonly since: number;
  readonly first: CpuSample;
  /** The smallest CPU share that the host promised during this window. */
  share: number;
  /** The number of consecutive earlier windows in which the job starved. */
  readonly starved: number;
}

/** A host may be busy briefly and report it late, so a job must starve in this many consecutive windows. */
const CONSECUTIVE_WINDOWS = 2;
/** A job can starve only if it is runnable for at least this fraction of the window. */
const MIN_RUNNABLE_FRACTION = 1 / 2;

/** A host that reports being idle while its jobs wait for a CPU either lies or cannot see what delays them. */
export class FairShare {
  readonly #windows = new Map<string, SampleWindow>();

  /**
   * Adds a sample, and returns whether it completes the second consecutive window in which the job starved.
   * @param job the job's id
   * @param copy identifies the job's copy, and changes with each migration
   * @param share the CPU share that the host now promises; undefined if it is unknown or this period should not count
   */
  saw(job: string, copy: string, now: number, sample: CpuSample, share: number | undefined): boolean {
    const window = this.#windows.get(job);
    if (share === undefined) {
      this.forget(job);
      return false;
    }
    const next = { copy, since: now, first: sample, share, starved: 0 };
    if (window?.copy !== copy) {
      this.#windows.set(job, next);
      return false;
    }
    window.share = Math.min(window.share, share);
    const { since, first } = window;
    if (now - since < STARVATION.judgeMs) return false;
    const passedS = (now - since) / 1000;
    const gotS = (sample.cpuMs - first.cpuMs) / 1000;
    const wantedS = Math.min(passedS, gotS + (sample.waitedMs - first.waitedMs) / 1000);
    const isStarved =
      wantedS >= MIN_RUNNABLE_FRACTION * passedS && wasStarved(window.share, gotS, wantedS, STARVATION.minWork);
    const starved = isStarved ? window.starved + 1 : 0;
    this.#windows.set(job, { ...next, starved: starved % CONSECUTIVE_WINDOWS });
    return starved === CONSECUTIVE_WINDOWS;
  }

  forget(job: string): void {
    this.#windows.delete(job);
  }
}

/** The CPU share that a job can expect on a member: 1 unless it is overloaded. @param work 100 means one busy CPU */
export function shareOf({ work, cpus }: { readonly work: number; readonly cpus: number }): number {
  return Math.min(1, (100 * cpus) / Math.max(1, work));
}

/**
 * Whether a job got less than `minFraction` of its promised CPU time.
 * @param promised the promised share, in reference CPUs
 * @param gotS the CPU seconds that it used, normalised to the reference CPU
 * @param wantedS the seconds for which it was runnable
 */
export function wasStarved(promised: number, gotS: number, wantedS: number, minFraction: number): boolean {
  return wantedS > 0 && gotS < promised * wantedS * minFraction;
}
