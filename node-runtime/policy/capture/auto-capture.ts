// Captures CPU-bound processes of the users with `plumpos auto on`, when another member would run them faster.
import { nextBackoffMs } from '../../common/base/backoff.ts';
import type { Clock } from '../../common/base/clock.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import { ONE_CPU } from '../balance/core/queue/slot-count.ts';
import type { CpuDemand } from '../balance/core/load/slowness.ts';
import { type BusyProcess, BusyProcesses } from './busy-processes.ts';
import { fasterTargets, type Target } from './core/auto-rules.ts';
import type { OwnedProcess } from './inspect.ts';

/** `stays`: the process was left untouched. `failed`: it was captured, but its migration failed. */
export type AutoOutcome = 'moved' | 'stays' | 'failed';

export interface AutoCaptureDeps {
  readonly clock: Clock;
  /** The loads of this member and of those that accept guests. Undefined while automatic migration is off. */
  loads(): { readonly here: CpuDemand; readonly targets: readonly Target[] } | undefined;
  /** Whether this is an ordinary process of a user who has turned automatic capture on. */
  isWanted(process: OwnedProcess): boolean;
  /** The process with which this one must migrate, because they share memory. It may be the process itself. */
  leaderOf(process: OwnedProcess): Promise<OwnedProcess>;
  /** Captures the process and migrates it to the first target that can take it. It never rejects. */
  send(process: OwnedProcess, targets: readonly string[], onTarget: (target: string) => void): Promise<AutoOutcome>;
}

/** A process on its way to a member. It counts there until the gossiped loads have caught up. */
interface Departure {
  readonly weight: number;
  target: string;
  untilMs: number;
}

const POLL_INTERVAL_MS = 1000;
const MAX_CONCURRENT = 2;
const GOSSIP_DELAY_MS = 4000;
/** For a process that cannot be captured, and for all captures after a migration has failed. */
const BACKOFF = { initialMs: 10_000, maxMs: 300_000 };

/** A capture cannot be undone, so it happens only when the migration follows at once. The balancer then takes over. */
export class AutoCapture implements Disposable {
  readonly #deps: AutoCaptureDeps;
  readonly #busy: BusyProcesses;
  readonly #departures = new Map<number, Departure>();
  readonly #refused = new Map<number, { readonly start: string; readonly untilMs: number; readonly waitMs: number }>();
  #paused: { readonly untilMs: number; readonly waitMs: number } | undefined;
  /** This member's load, which follows a rise at once and a fall slowly. */
  #usualWork = 0;
  #isGrouping = false;
  #timer: Disposable;

  constructor(deps: AutoCaptureDeps) {
    this.#deps = deps;
    this.#busy = new BusyProcesses((process) => deps.isWanted(process));
    this.#timer = pollAfter(deps.clock, POLL_INTERVAL_MS, () => this.#poll());
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  /** No process is read unless this member is busy and another one could help. */
  #poll(): void {
    const { clock } = this.#deps;
    const now = clock.now();
    this.#timer = pollAfter(clock, POLL_INTERVAL_MS, () => this.#poll());
    for (const [pid, { untilMs }] of this.#departures) if (now >= untilMs) this.#departures.delete(pid);
    for (const [pid, { untilMs }] of this.#refused) if (now - untilMs > BACKOFF.maxMs) this.#refused.delete(pid);
    const work = this.#deps.loads()?.here.work ?? 0;
    if (work >= this.#usualWork + ONE_CPU / 2) this.#busy.hurry();
    this.#usualWork = Math.max(work, 0.9 * this.#usualWork);
    if (work < ONE_CPU / 2 || this.#targetsFor(ONE_CPU).length === 0) return this.#busy.pause();
    const busy = this.#busy.poll(now);
    if (now >= (this.#paused?.untilMs ?? now) && !this.#isGrouping) void this.#sendAll(busy, now);
  }

  /** A group counts as its leader, with the demand of all of its busy members. */
  async #groupsOf(busy: readonly BusyProcess[]): Promise<BusyProcess[]> {
    const groups = new Map<number, BusyProcess>();
    for (const process of busy) {
      const leader = await this.#deps.leaderOf(process);
      groups.set(leader.pid, { ...leader, weight: process.weight + (groups.get(leader.pid)?.weight ?? 0) });
    }
    return [...groups.values()].toSorted((a, b) => b.weight - a.weight);
  }

  async #sendAll(busy: readonly BusyProcess[], now: number): Promise<void> {
    this.#isGrouping = true;
    const groups = await this.#groupsOf(busy);
    this.#isGrouping = false;
    for (const process of groups) {
      const refusal = this.#refused.get(process.pid);
      const isSkipped =
        this.#departures.has(process.pid) || (refusal?.start === process.start && now < refusal.untilMs);
      const inProgress = [...this.#departures.values()].filter(({ untilMs }) => !Number.isFinite(untilMs));
      if (!isSkipped && inProgress.length < MAX_CONCURRENT) void this.#send(process);
    }
  }

  #targetsFor(weight: number): string[] {
    const loads = this.#deps.loads();
    if (loads === undefined) return [];
    const departures = [...this.#departures.values()];
    const weightTo = (target?: string) =>
      departures.reduce((sum, one) => sum + (target === undefined || one.target === target ? one.weight : 0), 0);
    const here = { ...loads.here, work: loads.here.work - weightTo() };
    const targets = loads.targets.map((target) => ({ ...target, work: target.work + weightTo(target.overlay) }));
    return fasterTargets(here, targets, weight).map(({ overlay }) => overlay);
  }

  async #send(process: BusyProcess): Promise<void> {
    const { pid, start, weight } = process;
    const targets = this.#targetsFor(weight);
    if (targets[0] === undefined) return;
    const departure = { weight, target: targets[0], untilMs: Number.POSITIVE_INFINITY };
    this.#departures.set(pid, departure);
    const outcome = await this.#deps.send(process, targets, (target) => (departure.target = target));
    const now = this.#deps.clock.now();
    const backoff = (previousMs: number | undefined) => {
      const waitMs = nextBackoffMs(BACKOFF, previousMs);
      return { waitMs, untilMs: now + waitMs };
    };
    departure.untilMs = outcome === 'moved' ? now + GOSSIP_DELAY_MS : now;
    if (outcome === 'stays') this.#refused.set(pid, { start, ...backoff(this.#refused.get(pid)?.waitMs) });
    else this.#paused = outcome === 'failed' ? backoff(this.#paused?.waitMs) : undefined;
  }
}
