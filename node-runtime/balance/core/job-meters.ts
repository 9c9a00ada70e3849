import { DECAY, type Decay } from '../../model/decay.ts';
import type { JobHint } from '../../model/job.ts';
import { decayedUse } from './load-meter.ts';

/** What is read of a job that is here, or on its way here. */
export interface JobReading {
  /** Names this life of it. */
  readonly key: string;
  /** It runs, and nothing is being done with it; one that does not is coming, leaving, or stands still. */
  readonly runs: boolean;
  /** Nothing of it ran here yet. */
  readonly coming: boolean;
  /** It is being started, sent or received: this machine works for that, not for it. */
  readonly inTransit: boolean;
  /** CPU time its tasks have used here so far (ms). */
  readonly usedMs: number;
  /** And waited for while others had the CPU, by task. */
  readonly waitedMs: ReadonlyMap<number, number>;
  /** What of {@link usedMs} tasks that are still there have used, by task; missing where the kernel does not tell. */
  readonly ranMs?: ReadonlyMap<number, number>;
  /** Most it may use, 100 = one CPU; undefined: all there is. */
  readonly most: number | undefined;
  readonly hints: readonly JobHint[];
}

/** What a job wants until that is measured: as a program that computes. */
const UNMEASURED = 100;
/** Decisions are about whole jobs, and no measurement is exact: what a job wants is rounded to this (100 = one CPU). */
const GRAIN = 10;
/** And what else is wanted counts from half a job on: a CPU on which little more than the agent runs is idle. */
const REST_GRAIN = 50;
/**
 * What else is wanted is not taken from readings in which jobs came or went: dumping and restoring them is most of it, and over soon.
 * What goes on for longer than this (ms) is a load like any other.
 */
const MAX_HELD_MS = 10_000;
/** But not while one and the same job has been coming or going for so long (ms): that is one slow move, and ends with it. */
const SLOW_TRANSIT_MS = 5000;
/** Nor do jobs leave for what has not gone on for so long (ms): it may be over before they are gone. */
const LASTING_MS = 10_000;
/** Between two readings; a shorter time says nothing (ms). */
const MIN_MS = 200;

interface Metered<T> {
  readonly reading: T;
  /** CPU wanted between the last two readings; undefined: not read twice yet. 100 = one CPU. */
  readonly wanted: number | undefined;
  readonly weight: number;
  /** What of the whole member's CPU time in between was its (ms). */
  readonly usedMs: number;
  readonly waitedMs: number;
  /** For how long it has been seen in transit without a break (ms). */
  readonly transitMs: number;
}

/** CPU time of a member so far. */
export interface MachineCpu {
  readonly ms: number;
  /** Is what was waited for part of it? */
  readonly waits: boolean;
  /** That part. */
  readonly waitedMs?: number;
  /** When the last speed measurement ended; Infinity while one runs. */
  readonly measuringUntilMs?: number;
}

/**
 * How much CPU this member's jobs want, read once a second. A job that waits in the queue of a busy CPU wants as much as one that
 * has it: what it used and what it waited for both count, of all its tasks.
 */
export class JobMeters<T extends JobReading> {
  readonly #decay: () => Decay;
  #jobs = new Map<string, Metered<T>>();
  #atMs = Number.NEGATIVE_INFINITY;
  #cpuMs = 0;
  #cpuWaitedMs = 0;
  /** CPU wanted by everything else. */
  #rest = 0;
  #restMs = Number.NEGATIVE_INFINITY;
  /** What else was wanted in the last {@link LASTING_MS}, oldest first. */
  #rests: readonly { readonly atMs: number; readonly rest: number }[] = [];
  /** Wanted by jobs that have gone since the last reading. */
  #gone = 0;

  /** @param decay how fast this member forgets what jobs used */
  constructor(decay: () => Decay = () => DECAY) {
    this.#decay = decay;
  }

  update(now: number, readings: readonly T[], cpu: MachineCpu): void {
    const ms = now - this.#atMs;
    if (ms < MIN_MS) return;
    const before = this.#jobs;
    const decay = this.#decay();
    const queue = this.#waitedPerMs(cpu);
    this.#jobs = new Map(
      readings.map((reading) => [reading.key, metered(before.get(reading.key), reading, ms, decay, queue)]),
    );
    if (Number.isFinite(ms))
      this.#takeRest(now, this.#isTransit(before), this.#withoutCalibration(this.#restIn(ms, cpu, before), cpu));
    else this.#restMs = now;
    this.#atMs = now;
    this.#cpuMs = cpu.ms;
    this.#cpuWaitedMs = cpu.waitedMs ?? 0;
    const recent = this.#rests.filter(({ atMs }) => now - atMs <= LASTING_MS);
    this.#rests = [...recent, { atMs: now, rest: this.#rest }];
  }

  /** Those that run here, and what they weigh (decayed, 100 = one CPU). */
  running(): { readonly reading: T; readonly weight: number }[] {
    const running = [...this.#jobs.values()].filter(({ reading }) => reading.runs);
    return running.map(({ reading, weight }) => ({ reading, weight: rounded(weight) }));
  }

  /** Everything that was read last. */
  all(): T[] {
    return [...this.#jobs.values()].map(({ reading }) => reading);
  }

  isMeasured(key: string): boolean {
    return this.#jobs.get(key)?.wanted !== undefined;
  }

  /** It is here no more. */
  remove(key: string): void {
    const job = this.#jobs.get(key);
    if (job === undefined) return;
    this.#gone += job.wanted ?? UNMEASURED;
    this.#jobs.delete(key);
  }

  /**
   * CPU wanted here now.
   * @param counts whether this job does: not one that is on its way elsewhere, nor one that is counted otherwise
   */
  work(counts: (key: string) => boolean): number {
    let work = countedRest(this.#rest);
    for (const [key, { reading, wanted }] of this.#jobs)
      if ((reading.runs || reading.coming) && counts(key)) work += rounded(wanted ?? UNMEASURED);
    return work;
  }

  /** The part of {@link work} that is no job's and has not lasted yet. */
  passing(): number {
    return countedRest(this.#rest) - countedRest(Math.min(this.#rest, ...this.#rests.map(({ rest }) => rest)));
  }

  /** How long tasks of this member waited for each millisecond that they had, since the last reading. */
  #waitedPerMs({ ms, waitedMs = 0 }: MachineCpu): number {
    const waited = Math.max(0, waitedMs - this.#cpuWaitedMs);
    const ran = ms - this.#cpuMs - waited;
    return ran > 0 ? waited / ran : 0;
  }

  /** A speed measurement is not load, so background demand cannot rise in an interval that overlaps one. */
  #withoutCalibration(rest: number, { measuringUntilMs = Number.NEGATIVE_INFINITY }: MachineCpu): number {
    return measuringUntilMs > this.#atMs ? Math.min(rest, this.#rest) : rest;
  }

  #takeRest(now: number, transit: boolean, rest: number): void {
    if (this.#jobs.values().some(({ transitMs }) => transitMs >= SLOW_TRANSIT_MS)) this.#restMs = now;
    const isHeld = transit && now - this.#restMs < MAX_HELD_MS;
    if (!isHeld) this.#restMs = now;
    this.#rest = isHeld ? Math.min(rest, this.#rest) : rest;
  }

  /** Did jobs come or go since the last reading? */
  #isTransit(before: ReadonlyMap<string, Metered<T>>): boolean {
    if (this.#gone > 0 || this.#jobs.size !== before.size) return true;
    for (const [key, { reading }] of this.#jobs) {
      const then = before.get(key);
      if (then === undefined || then.reading.inTransit || reading.inTransit) return true;
    }
    return false;
  }

  /** What was no job's. Jobs that have gone take with them what they used last: as much as there is more than before, at most all they wanted. */
  #restIn(ms: number, cpu: MachineCpu, before: ReadonlyMap<string, Metered<T>>): number {
    let ofJobs = 0;
    for (const { usedMs, waitedMs } of this.#jobs.values()) ofJobs += usedMs + (cpu.waits ? waitedMs : 0);
    const rest = Math.max(0, (100 * (cpu.ms - this.#cpuMs - ofJobs)) / ms);
    let gone = this.#gone;
    for (const [key, { wanted }] of before) if (!this.#jobs.has(key)) gone += wanted ?? UNMEASURED;
    this.#gone = 0;
    return Math.max(rest - gone, Math.min(rest, this.#rest));
  }
}

function countedRest(rest: number): number {
  return Math.floor(rest / REST_GRAIN) * REST_GRAIN;
}

function rounded(wanted: number): number {
  return Math.round(wanted / GRAIN) * GRAIN;
}

function metered<T extends JobReading>(
  before: Metered<T> | undefined,
  reading: T,
  ms: number,
  decay: Decay,
  queue: number,
): Metered<T> {
  const usedMs = Math.max(0, reading.usedMs - (before?.reading.usedMs ?? 0));
  // A compiler of a make is there for a moment: what it waited for is gone with it, and was as much as for others.
  const goneMs = reading.ranMs === undefined ? 0 : Math.max(0, usedMs - since(before?.reading.ranMs, reading.ranMs));
  const waitedMs = since(before?.reading.waitedMs, reading.waitedMs) + goneMs * queue;
  const transitMs = before?.reading.inTransit === true && reading.inTransit ? before.transitMs + ms : 0;
  // While it was frozen or on its way it wanted nothing that could be seen.
  if (before?.reading.runs !== true || !reading.runs)
    return { reading, wanted: undefined, weight: UNMEASURED, usedMs, waitedMs, transitMs };
  const wanted = Math.min(reading.most ?? Number.POSITIVE_INFINITY, (100 * (usedMs + waitedMs)) / ms);
  const old = before.wanted === undefined ? wanted : before.weight;
  return { reading, wanted, weight: decayedUse(old, wanted, reading.hints, decay), usedMs, waitedMs, transitMs };
}

/** A task that has come since then has all of its time since then. */
function since(before: ReadonlyMap<number, number> | undefined, now: ReadonlyMap<number, number>): number {
  let sum = 0;
  for (const [task, ms] of now) sum += Math.max(0, ms - (before?.get(task) ?? 0));
  return sum;
}
