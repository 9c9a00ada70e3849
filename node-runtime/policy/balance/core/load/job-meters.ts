// Turns the raw CPU counters of a member and its jobs into the CPU demand that the balancer decides on.
import { DECAY, type Decay } from '../../../../common/model/member/decay.ts';
import type { JobHint } from '../../../../common/model/job/job.ts';
import { decayedUse } from './load-meter.ts';
import { BUSY_CPU } from './slowness.ts';

/** The counters and state of a job that is here or is arriving. */
export interface JobReading {
  /** Identifies this generation of the job. */
  readonly key: string;
  /** The job is running normally: it is not arriving, leaving or frozen. */
  readonly runs: boolean;
  /** The job has not run here yet. */
  readonly coming: boolean;
  /** The job is being started, sent or received, which costs this machine CPU time outside the job. */
  readonly inTransit: boolean;
  /** The CPU time that its tasks have used here so far. */
  readonly usedMs: number;
  /** The time that each task has waited for a CPU. */
  readonly waitedMs: ReadonlyMap<number, number>;
  /** The CPU time that each live task has used. Missing if the kernel has no schedstat. */
  readonly ranMs?: ReadonlyMap<number, number>;
  /** Returns whether any task is runnable or waits for I/O now. It is called only for a job that used little CPU. */
  isActive?(): boolean;
  /** Its CPU limit, where 100 is one CPU, or undefined if it has none. */
  readonly maxCpu: number | undefined;
  readonly hints: readonly JobHint[];
  /** The CPUs that it has reserved with `--cores`. */
  readonly reservedCpus?: number | undefined;
  /** The demand that its batch expects of it, while it may still be starting its threads. */
  readonly expectedDemand?: number | undefined;
}

/** A job is assumed to be CPU-bound until it is measured. */
const UNMEASURED = 100;
/** A job's demand is rounded to this (100 is one CPU), because measurements are inexact and jobs migrate whole. */
const GRAIN = 10;
/** Background demand counts in steps of half a CPU, so that a CPU that runs little but the agent is idle. */
const BACKGROUND_GRAIN = 50;
/** Three CPU-bound processes may be measured as 298. This factor keeps that from being rounded down to 250. */
const BACKGROUND_TOLERANCE = 1.02;
/**
 * Background demand may not rise while jobs arrive or leave, because most of it is then short-lived dump and restore
 * work. After this long it counts like any other load.
 */
const MAX_HELD_MS = 10_000;
/** The limit above does not apply once a single job has been in transit this long: that is one slow migration. */
const SLOW_TRANSIT_MS = 5000;
/** Background demand must last this long before jobs leave because of it. Otherwise it may end before they are gone. */
const LASTING_MS = 10_000;
/** Readings that are closer together than this are too inexact to use. */
const MIN_MS = 200;

interface Metered<T> {
  readonly reading: T;
  /** The CPU demand between the last two readings (100 is one CPU), or undefined before the second reading. */
  readonly demand: number | undefined;
  readonly weight: number;
  /** The job's part of the member's CPU time between those readings. */
  readonly usedMs: number;
  readonly waitedMs: number;
  /** How long the job has been in transit without interruption. */
  readonly transitMs: number;
  /** The job used little CPU but does not sleep: it waits for I/O, as it does while its program is read from home. */
  readonly blocked?: boolean;
}

/** The CPU time of the whole member so far. */
export interface MachineCpu {
  readonly ms: number;
  /** Whether `ms` includes the time that tasks waited for a CPU. */
  readonly waits: boolean;
  /** The part of `ms` that tasks waited. */
  readonly waitedMs?: number;
  /** When the last speed measurement ended; Infinity while one runs. */
  readonly measuringUntilMs?: number;
}

/**
 * Measures the CPU demand of this member's jobs and of everything else (background demand) once a second. Demand is
 * the time that tasks ran plus the time that they waited for a CPU, so it does not depend on how crowded the CPU is.
 */
export class JobMeters<T extends JobReading> {
  readonly #decay: () => Decay;
  #jobs = new Map<string, Metered<T>>();
  #atMs = Number.NEGATIVE_INFINITY;
  #cpuMs = 0;
  #cpuWaitedMs = 0;
  /** The CPU demand of everything that is not a job. */
  #background = 0;
  #backgroundMs = Number.NEGATIVE_INFINITY;
  /** The background demand during the last {@link LASTING_MS}, oldest first. */
  #backgroundHistory: readonly { readonly atMs: number; readonly background: number }[] = [];
  /** The demand of the jobs that were removed since the last reading. */
  #gone = 0;

  /** @param decay returns this member's `setdecay` setting */
  constructor(decay: () => Decay = () => DECAY) {
    this.#decay = decay;
  }

  update(now: number, readings: readonly T[], cpu: MachineCpu): void {
    const ms = now - this.#atMs;
    if (ms < MIN_MS) return;
    const before = this.#jobs;
    const decay = this.#decay();
    const waitRatio = this.#waitedPerMs(cpu);
    this.#jobs = new Map(
      readings.map((reading) => [reading.key, metered(before.get(reading.key), reading, ms, decay, waitRatio)]),
    );
    if (Number.isFinite(ms))
      this.#updateBackground(
        now,
        this.#isTransit(before),
        this.#withoutCalibration(this.#backgroundIn(ms, cpu, before), cpu),
      );
    else this.#backgroundMs = now;
    this.#atMs = now;
    this.#cpuMs = cpu.ms;
    this.#cpuWaitedMs = cpu.waitedMs ?? 0;
    const recent = this.#backgroundHistory.filter(({ atMs }) => now - atMs <= LASTING_MS);
    this.#backgroundHistory = [...recent, { atMs: now, background: this.#background }];
  }

  /** Returns the running jobs with their smoothed CPU use; 100 is one CPU. */
  running(): { readonly reading: T; readonly weight: number }[] {
    const running = [...this.#jobs.values()].filter(({ reading }) => reading.runs);
    return running.map(({ reading, weight }) => ({
      reading,
      weight: Math.max(rounded(weight), 100 * (reading.reservedCpus ?? 0)),
    }));
  }

  /** Returns the last reading of every job. */
  all(): T[] {
    return [...this.#jobs.values()].map(({ reading }) => reading);
  }

  isMeasured(key: string): boolean {
    return this.#jobs.get(key)?.demand !== undefined;
  }

  /**
   * Removes a job that ended or left, and returns whether it was here.
   * @param wasHere the job ran even if no reading showed it. Its CPU time must not count as background demand.
   */
  remove(key: string, wasHere = false): boolean {
    const job = this.#jobs.get(key);
    if (job === undefined && !wasHere) return false;
    this.#gone += job?.demand ?? UNMEASURED;
    this.#jobs.delete(key);
    return true;
  }

  /**
   * Returns the member's current CPU demand.
   * @param counts returns false for a job that is leaving or is counted elsewhere
   */
  work(counts: (key: string) => boolean): number {
    let work = countedBackground(this.#background);
    for (const [key, { reading, demand }] of this.#jobs)
      if ((reading.runs || reading.coming) && counts(key)) work += countedDemand(reading, demand);
    return work;
  }

  /** Returns the demand that jobs which wait for I/O lack to hold a whole CPU. @param counts as for {@link work} */
  blockedWork(counts: (key: string) => boolean): number {
    let work = 0;
    for (const [key, { reading, blocked, demand }] of this.#jobs)
      if (blocked === true && counts(key)) work += Math.max(0, UNMEASURED - countedDemand(reading, demand));
    return work;
  }

  /** Returns a job's part of {@link work} and {@link blockedWork} together. */
  slotDemand(key: string): number {
    const job = this.#jobs.get(key);
    if (job === undefined || !(job.reading.runs || job.reading.coming)) return 0;
    return Math.max(job.blocked === true ? UNMEASURED : 0, countedDemand(job.reading, job.demand));
  }

  /** Returns the part of {@link work} that is background demand. */
  background(): number {
    return countedBackground(this.#background);
  }

  /** Returns the part of {@link work} that is background demand and has not yet lasted {@link LASTING_MS}. */
  transient(): number {
    return (
      countedBackground(this.#background) -
      countedBackground(Math.min(this.#background, ...this.#backgroundHistory.map(({ background }) => background)))
    );
  }

  /** Returns how long this member's tasks waited per millisecond that they ran, since the last reading. */
  #waitedPerMs({ ms, waitedMs = 0 }: MachineCpu): number {
    const waited = Math.max(0, waitedMs - this.#cpuWaitedMs);
    const ran = ms - this.#cpuMs - waited;
    return ran > 0 ? waited / ran : 0;
  }

  /** A speed measurement is not load, so background demand cannot rise in an interval that overlaps one. */
  #withoutCalibration(background: number, { measuringUntilMs = Number.NEGATIVE_INFINITY }: MachineCpu): number {
    return measuringUntilMs > this.#atMs ? Math.min(background, this.#background) : background;
  }

  #updateBackground(now: number, transit: boolean, background: number): void {
    if (this.#jobs.values().some(({ transitMs }) => transitMs >= SLOW_TRANSIT_MS)) this.#backgroundMs = now;
    const isHeld = transit && now - this.#backgroundMs < MAX_HELD_MS;
    if (!isHeld) this.#backgroundMs = now;
    this.#background = isHeld ? Math.min(background, this.#background) : background;
  }

  /** Returns whether any job arrived or left since the last reading. */
  #isTransit(before: ReadonlyMap<string, Metered<T>>): boolean {
    if (this.#gone > 0 || this.#jobs.size !== before.size) return true;
    for (const [key, { reading }] of this.#jobs) {
      const previous = before.get(key);
      if (previous === undefined || previous.reading.inTransit || reading.inTransit) return true;
    }
    return false;
  }

  /** Returns the background demand. An increase is attributed to jobs that just left, up to their last demand. */
  #backgroundIn(ms: number, cpu: MachineCpu, before: ReadonlyMap<string, Metered<T>>): number {
    let ofJobs = 0;
    for (const { usedMs, waitedMs } of this.#jobs.values()) ofJobs += usedMs + (cpu.waits ? waitedMs : 0);
    const background = Math.max(0, (100 * (cpu.ms - this.#cpuMs - ofJobs)) / ms);
    let gone = this.#gone;
    for (const [key, { demand }] of before) if (!this.#jobs.has(key)) gone += demand ?? UNMEASURED;
    this.#gone = 0;
    return Math.max(background - gone, Math.min(background, this.#background));
  }
}

function countedBackground(background: number): number {
  return Math.floor((background * BACKGROUND_TOLERANCE) / BACKGROUND_GRAIN) * BACKGROUND_GRAIN;
}

/** A job counts as at least what it has reserved or is expected to use, whatever it uses now. */
function countedDemand({ reservedCpus, hints, expectedDemand = 0 }: JobReading, demand: number | undefined): number {
  const minimum =
    reservedCpus === undefined ? Math.max(expectedDemand, hints.includes('cpujob') ? 100 : 0) : 100 * reservedCpus;
  return rounded(Math.max(minimum, demand ?? UNMEASURED));
}

function rounded(demand: number): number {
  return Math.round(demand / GRAIN) * GRAIN;
}

function metered<T extends JobReading>(
  before: Metered<T> | undefined,
  reading: T,
  ms: number,
  decay: Decay,
  waitRatio: number,
): Metered<T> {
  const usedMs = Math.max(0, reading.usedMs - (before?.reading.usedMs ?? 0));
  // Short-lived tasks, such as the compilers of a make, take their counters with them. Assume an average wait for them.
  const goneMs =
    reading.ranMs === undefined ? 0 : Math.max(0, usedMs - increaseOf(before?.reading.ranMs, reading.ranMs));
  const waitedMs = increaseOf(before?.reading.waitedMs, reading.waitedMs) + goneMs * waitRatio;
  const transitMs = before?.reading.inTransit === true && reading.inTransit ? before.transitMs + ms : 0;
  // The demand of a job cannot be measured while it is frozen or in transit.
  if (before?.reading.runs !== true || !reading.runs)
    return { reading, demand: undefined, weight: UNMEASURED, usedMs, waitedMs, transitMs };
  // More threads than a job has reserved CPUs wait for each other, which is no reason to keep further CPUs for it.
  const maxWanted = Math.max(100 * (reading.reservedCpus ?? Number.POSITIVE_INFINITY), (100 * usedMs) / ms);
  const demand = Math.min(reading.maxCpu ?? maxWanted, maxWanted, (100 * (usedMs + waitedMs)) / ms);
  const old = before.demand === undefined ? demand : before.weight;
  const blocked = demand < BUSY_CPU && !reading.hints.includes('iojob') && reading.isActive?.() === true;
  return {
    reading,
    demand,
    weight: decayedUse(old, demand, reading.hints, decay),
    usedMs,
    waitedMs,
    transitMs,
    blocked,
  };
}

/** Sums the increase of per-task counters. A new task counts with all of its time. */
function increaseOf(before: ReadonlyMap<number, number> | undefined, now: ReadonlyMap<number, number>): number {
  let sum = 0;
  for (const [task, ms] of now) sum += Math.max(0, ms - (before?.get(task) ?? 0));
  return sum;
}
