// Keeps the list of ordinary processes that /run/hpc shows, with the reasons why they cannot migrate.
import type { Clock } from '../../common/base/clock.ts';
import { readStat } from '../../system/linux/process/process-state.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import type { OwnedProcess } from './inspect.ts';
import { numbersIn, ownerOfFile, readAgain, readOwner } from './linux/read-stat.ts';

/** An ordinary process with the result of its last inspection. */
export interface ListedProcess extends OwnedProcess {
  readonly cantmove: readonly string[];
}

export interface ProcessListDeps {
  readonly clock: Clock;
  /** Whether the process is neither a deputy nor a task of a job. */
  isOrdinary(process: OwnedProcess): boolean;
  reasonsOf(process: OwnedProcess): Promise<readonly string[]>;
}

interface Entry extends ListedProcess {
  readonly inspectedMs: number;
  /** Its CPU time at the inspection. A process that has not run since has not changed. */
  readonly cpuMs: number;
}

const POLL_INTERVAL_MS = 1000;
/** Debian's first uid for people. The processes of system accounts are listed only once somebody asks about them. */
const FIRST_USER = 1000;
const NOBODY = 65_534;
const MAX_LISTED = 64;
/** The names in /proc are read less often where there are many, so that this costs at most 0.1 % of a CPU. */
const NAMES_PER_POLL = 300;
/** A scan of /proc takes at most this fraction of the time, unless the longest interval requires more. */
const SCAN_SHARE = 0.01;
const MAX_SCAN_INTERVAL_MS = 30_000;
/** Inspections are limited to one in this many polls, after a burst. */
const POLLS_PER_INSPECTION = 5;
const MAX_BURST = 10;
const INSPECTION_INTERVAL_MS = 60_000;

/** The work is spread over the polls, so that its cost does not grow with the number of processes. */
export class ProcessList implements Disposable {
  readonly #deps: ProcessListDeps;
  /** The pids of the last scan. A pid is false until it has been seen twice, which leaves out short-lived processes. */
  #seen = new Map<number, boolean>();
  /** The processes that wait for their first inspection, oldest first. */
  #waiting: OwnedProcess[] = [];
  readonly #entries = new Map<number, Entry>();
  #isInspecting = false;
  #pollsUntilScan = 0;
  #allowedInspections = MAX_BURST;
  #timer: Disposable;

  constructor(deps: ProcessListDeps) {
    this.#deps = deps;
    this.#timer = pollAfter(deps.clock, POLL_INTERVAL_MS, () => this.#poll());
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  all(): readonly ListedProcess[] {
    return [...this.#entries.values()];
  }

  /** Stores the result of an inspection, and drops the process that was inspected longest ago if the list is full. */
  record({ pid, start, uid }: OwnedProcess, cantmove: readonly string[]): void {
    const cpuMs = readAgain({ pid, start })?.cpuMs;
    this.#entries.delete(pid);
    if (cpuMs === undefined) return;
    this.#entries.set(pid, { pid, start, uid, cantmove, cpuMs, inspectedMs: this.#deps.clock.now() });
    for (const oldest of this.#entries.keys()) if (this.#entries.size > MAX_LISTED) this.#entries.delete(oldest);
  }

  #poll(): void {
    this.#timer = pollAfter(this.#deps.clock, POLL_INTERVAL_MS, () => this.#poll());
    if (--this.#pollsUntilScan <= 0) this.#scan();
    this.#allowedInspections = Math.min(MAX_BURST, this.#allowedInspections + 1 / POLLS_PER_INSPECTION);
    if (this.#isInspecting || this.#allowedInspections < 1) return;
    let next = this.#waiting.pop();
    while (next !== undefined && !this.#deps.isOrdinary(next)) next = this.#waiting.pop();
    next ??= this.#nextChanged();
    if (next !== undefined) void this.#inspect(next);
  }

  #scan(): void {
    const startedAt = this.#deps.clock.now();
    const pids = numbersIn('/proc');
    const intervalMs = POLL_INTERVAL_MS * Math.ceil(pids.length / NAMES_PER_POLL);
    const tookMs = this.#deps.clock.now() - startedAt;
    const delayMs = Math.min(MAX_SCAN_INTERVAL_MS, Math.max(intervalMs, tookMs / SCAN_SHARE));
    this.#pollsUntilScan = Math.round(delayMs / POLL_INTERVAL_MS);
    const added = pids.filter((pid) => this.#seen.get(pid) === false).filter(mayBeOfPerson);
    this.#seen = new Map(pids.map((pid) => [pid, this.#seen.has(pid)]));
    this.#waiting = [...this.#waiting, ...added.slice(-MAX_LISTED).flatMap(identify)]
      .filter(({ pid }) => this.#seen.has(pid))
      .slice(-MAX_LISTED);
    for (const pid of this.#entries.keys()) if (!this.#seen.has(pid)) this.#entries.delete(pid);
  }

  /** Looks only at the entry that was inspected longest ago. */
  #nextChanged(): OwnedProcess | undefined {
    const [oldest] = this.#entries.values();
    if (oldest === undefined || this.#deps.clock.now() - oldest.inspectedMs < INSPECTION_INTERVAL_MS) return undefined;
    const hasRun = readAgain(oldest)?.cpuMs !== oldest.cpuMs;
    this.record(oldest, oldest.cantmove);
    return hasRun && this.#deps.isOrdinary(oldest) ? oldest : undefined;
  }

  async #inspect(process: OwnedProcess): Promise<void> {
    this.#isInspecting = true;
    this.#allowedInspections--;
    try {
      this.record(process, await this.#deps.reasonsOf(process));
    } catch {
      // The process has exited.
    }
    this.#isInspecting = false;
  }
}

/** The directory belongs to the effective user, and is much cheaper to check than the real one. */
function mayBeOfPerson(pid: number): boolean {
  const uid = ownerOfFile(`/proc/${pid}`) ?? 0;
  return uid >= FIRST_USER && uid !== NOBODY;
}

function identify(pid: number): OwnedProcess[] {
  const [stat, uid = 0] = [readStat(pid), readOwner(pid)];
  return stat === undefined || uid === 0 ? [] : [{ pid, start: stat.start, uid }];
}
