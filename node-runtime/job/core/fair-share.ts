/** A job is starved when it gets less than `minWork` of its promised CPU share over `judgeMs`. */
export const STARVATION = { minWork: 0.25, judgeMs: 10_000 } as const;

/** What a host told of a job of ours so far (ms). */
export interface CpuSample {
  /** CPU time it got there. */
  readonly cpuMs: number;
  /** Time in which it could have used more. */
  readonly waitedMs: number;
}

/** A job since it was first seen on its host, or since it was judged last. */
interface Window_ {
  /** Names its life there. */
  readonly life: string;
  readonly since: number;
  readonly begun: CpuSample;
  /** The least that its host said it had for a job like this, in CPUs. */
  share: number;
  /** It starved in so many before this one, without a break. */
  readonly starved: number;
}

/** A host may be busy with something else for a while, and say so late: so many times in a row is no chance. */
const IN_A_ROW = 2;
/** Part of the time in which a job must want a CPU, to be judged: what waits for something else most of the time does not starve. */
const MIN_WANTED = 1 / 2;

/**
 * Does a job get on its host what the host's own word of its load promises? One that says it is idle, and lets jobs wait all the same,
 * lies, or does not know of what holds them up.
 */
export class FairShare {
  readonly #windows = new Map<string, Window_>();

  /**
   * @param job its name
   * @param life of it: another after each move
   * @param share CPUs that its host has for it now, as the host says; undefined: it does not say, or that time is not to be judged
   * @returns whether the job was starved in the time that is over with this sight, and in that before it
   */
  saw(job: string, life: string, now: number, sight: CpuSample, share: number | undefined): boolean {
    const window = this.#windows.get(job);
    if (share === undefined) {
      this.forget(job);
      return false;
    }
    const next = { life, since: now, begun: sight, share, starved: 0 };
    if (window?.life !== life) {
      this.#windows.set(job, next);
      return false;
    }
    window.share = Math.min(window.share, share);
    const { since, begun } = window;
    if (now - since < STARVATION.judgeMs) return false;
    const passedS = (now - since) / 1000;
    const gotS = (sight.cpuMs - begun.cpuMs) / 1000;
    const wantedS = Math.min(passedS, gotS + (sight.waitedMs - begun.waitedMs) / 1000);
    const isStarved = wantedS >= MIN_WANTED * passedS && wasStarved(window.share, gotS, wantedS, STARVATION.minWork);
    const starved = isStarved ? window.starved + 1 : 0;
    this.#windows.set(job, { ...next, starved: starved % IN_A_ROW });
    return starved === IN_A_ROW;
  }

  forget(job: string): void {
    this.#windows.delete(job);
  }
}

/** CPUs that a member has for a job, as it tells its load: all of one where none is short of work. @param work 100 = one CPU */
export function shareOf({ work, cpus }: { readonly work: number; readonly cpus: number }): number {
  return Math.min(1, (100 * cpus) / Math.max(1, work));
}

/**
 * Was a job starved by its host?
 * @param promised CPUs of the reference it was to get, as the host's reservation said.
 * @param gotS CPU seconds it got since it came, normalised to the reference; `wantedS` seconds in which it wanted to run.
 */
export function wasStarved(promised: number, gotS: number, wantedS: number, least: number): boolean {
  return wantedS > 0 && gotS < promised * wantedS * least;
}
