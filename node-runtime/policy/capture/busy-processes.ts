// Finds the ordinary processes that have been CPU-bound for a while, at almost no cost for the idle ones.
import { nextBackoffMs } from '../../common/base/backoff.ts';
import type { ProcessStat } from '../../common/base/process-stat.ts';
import { readStat } from '../../system/linux/process/process-state.ts';
import { hasRunLongEnough } from './core/auto-rules.ts';
import type { OwnedProcess } from './inspect.ts';
import { numbersIn, ownerOfFile, readAgain, readDemandMs } from './linux/read-stat.ts';

/** A process that has been CPU-bound for long enough. */
export interface BusyProcess extends OwnedProcess {
  /** Its CPU demand; 100 is one CPU. */
  readonly weight: number;
}

interface Watched {
  readonly process: OwnedProcess;
  readonly first: Reading;
  last: Reading;
}

interface Reading {
  readonly atMs: number;
  readonly demandMs: number;
}

/** All processes are read at intervals that grow for as long as that finds nothing new. */
const SCAN_BACKOFF = { initialMs: 2000, maxMs: 30_000 };
/** A process is watched if it is runnable, or has had this share of a CPU since the last scan. */
const WATCHED_SHARE = 0.05;
/** A process is CPU-bound while it runs or waits for a CPU for this share of the time. */
const BOUND_SHARE = 0.5;

export class BusyProcesses {
  readonly #isWanted: (process: OwnedProcess) => boolean;
  readonly #watched = new Map<number, Watched>();
  #lastScan = { atMs: Number.NEGATIVE_INFINITY, cpuMs: new Map<number, number>() };
  #scanDelayMs: number | undefined;
  #nextScanMs = Number.NEGATIVE_INFINITY;

  constructor(isWanted: (process: OwnedProcess) => boolean) {
    this.#isWanted = isWanted;
  }

  /** Takes a reading, which should happen about once a second. Returns the heaviest processes first. */
  poll(now: number): BusyProcess[] {
    const busy = [...this.#watched.values()].flatMap((watched) => this.#read(watched, now) ?? []);
    if (now >= this.#nextScanMs) this.#scan(now);
    return busy.toSorted((a, b) => b.weight - a.weight);
  }

  /** Makes the next scan come soon, because the machine's load has risen. */
  hurry(): void {
    this.#scanDelayMs = undefined;
    this.#nextScanMs = Math.min(this.#nextScanMs, this.#lastScan.atMs + SCAN_BACKOFF.initialMs);
  }

  /** Forgets the readings, because polling pauses. */
  pause(): void {
    this.#watched.clear();
  }

  #read(watched: Watched, atMs: number): BusyProcess | undefined {
    const { process, first, last } = watched;
    const stat = this.#isWanted(process) ? readAgain(process) : undefined;
    const demandMs = stat === undefined ? 0 : readDemandMs(stat);
    if (stat === undefined || demandMs - last.demandMs < BOUND_SHARE * (atMs - last.atMs)) {
      this.#watched.delete(process.pid);
      return undefined;
    }
    watched.last = { atMs, demandMs };
    const busyMs = atMs - first.atMs;
    if (!hasRunLongEnough(busyMs, stat.cpuMs, stat.residentBytes)) return undefined;
    return { ...process, weight: Math.round((100 * (demandMs - first.demandMs)) / busyMs) };
  }

  #scan(now: number): void {
    const before = this.#lastScan;
    const all = numbersIn('/proc').flatMap((pid) => readStat(pid) ?? []);
    const isActive = ({ pid, state, cpuMs }: ProcessStat) =>
      state === 'R' || cpuMs - (before.cpuMs.get(pid) ?? 0) > WATCHED_SHARE * (now - before.atMs);
    const count = this.#watched.size;
    for (const stat of all.filter((one) => isActive(one) && !this.#watched.has(one.pid))) {
      const process = { pid: stat.pid, start: stat.start, uid: ownerOfFile(`/proc/${stat.pid}`) ?? 0 };
      if (!this.#isWanted(process)) continue;
      const reading = { atMs: now, demandMs: readDemandMs(stat) };
      this.#watched.set(stat.pid, { process, first: reading, last: reading });
    }
    this.#lastScan = { atMs: now, cpuMs: new Map(all.map(({ pid, cpuMs }) => [pid, cpuMs])) };
    this.#scanDelayMs = nextBackoffMs(SCAN_BACKOFF, this.#watched.size > count ? undefined : this.#scanDelayMs);
    this.#nextScanMs = now + this.#scanDelayMs;
  }
}
