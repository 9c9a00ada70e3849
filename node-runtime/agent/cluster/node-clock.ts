// Keeps a node's wall clock synchronised with a head's.
import type { Clock } from '../../common/base/clock.ts';
import { durationText } from '../../common/base/duration.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { bestSample, type ClockSample, clockChange } from '../core/clock-change.ts';
import { isLiving, type NodeView } from '../../common/model/member/member.ts';
import type { Check } from '../../common/model/member/status.ts';
import { MIN_SANE_CLOCK } from '../member-status.ts';

/** What the clock synchronisation needs. */
export interface NodeClockDeps {
  members(): readonly NodeView[];
  /** Reads the wall clock (ms since 1970) of the member with this overlay address. It rejects if there is no answer. */
  ask(member: string): Promise<number>;
  /** Returns true if any job runs here. The clock must not jump then. */
  busy(): boolean;
  /** Asks the homes of all guests to move them away. */
  expel(): void;
  /** Leaves the cluster, runs `change`, and joins again with a new key. */
  renew(change: () => void): Promise<void>;
  set(wallMs: number): void;
  slew(ms: number): void;
  readonly clock: Clock;
  readonly log: Log;
  publish(type: string, text: string): void;
}

const SAMPLES = 3;
/** The search for a head is fast at first, so that the clock is set before any job arrives. */
const FAST_POLL_MS = 500;
const SLOW_POLL_MS = 5000;
const FAST_POLL_PERIOD_MS = 60_000;
/** The interval between comparisons once a head has answered. */
const SYNC_INTERVAL_MS = 5 * 60_000;

/**
 * Spare PCs often have a dead RTC battery or keep local time instead of UTC, and jobs would then see their own files
 * with timestamps in the future. All nodes follow the same head. Without a head the clock is left alone.
 */
export class NodeClock implements Disposable {
  readonly #deps: NodeClockDeps;
  readonly #startedMs: number;
  #timer: Disposable | undefined;
  /** The id of the head that this node follows. It is kept while that head is alive, because heads may disagree. */
  #followed: string | undefined;
  /** Describes a correction that has to wait until no job runs here. */
  #problem: string | undefined;

  /** The earliest time at which guests are expelled again. */
  #nextExpelMs = 0;

  constructor(deps: NodeClockDeps) {
    this.#deps = deps;
    this.#startedMs = deps.clock.now();
    this.#schedule(FAST_POLL_MS);
  }

  /** The reason to refuse guests while the clock is far off and cannot be set yet. */
  get unfit(): string | undefined {
    return this.#problem === undefined ? undefined : 'waits for its clock to be set';
  }

  checks(): Check[] {
    return this.#problem === undefined ? [] : [{ name: 'clock', ok: false, text: this.#problem }];
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
  }

  #schedule(ms: number): void {
    this.#timer = this.#deps.clock.after(ms, () => {
      this.#synchronise().then(
        (answered) => this.#scheduleNext(answered),
        (error: unknown) => {
          this.#deps.log.warn("cannot set this node's clock", { error: messageOf(error) });
          this.#scheduleNext(true);
        },
      );
    });
  }

  #scheduleNext(answered: boolean): void {
    if (this.#timer === undefined) return;
    const isNew = this.#deps.clock.now() - this.#startedMs < FAST_POLL_PERIOD_MS;
    // A postponed correction is retried frequently, so that it happens soon after the last job ends.
    if (answered) this.#schedule(this.#problem === undefined ? SYNC_INTERVAL_MS : SLOW_POLL_MS);
    else this.#schedule(isNew ? FAST_POLL_MS : SLOW_POLL_MS);
  }

  /** Compares the clock with a head's and corrects it. Returns false if no head has answered. */
  async #synchronise(): Promise<boolean> {
    const heads = this.#deps.members().filter((member) => member.kind === 'head' && !member.self && isLiving(member));
    // Without a head there is no reference, so the clock does not count as wrong.
    if (heads.length === 0) this.#problem = undefined;
    const followed = heads.filter(({ id }) => id === this.#followed);
    for (const head of followed.length > 0 ? followed : heads.toSorted((a, b) => (a.id < b.id ? -1 : 1))) {
      const sample = await this.#compare(head.overlay);
      if (sample === undefined || this.#deps.clock.wall() + sample.offsetMs < MIN_SANE_CLOCK) continue;
      this.#followed = head.id;
      await this.#correct(sample, head.name);
      return true;
    }
    return false;
  }

  async #compare(head: string): Promise<ClockSample | undefined> {
    const { clock, ask } = this.#deps;
    const samples: ClockSample[] = [];
    try {
      for (let i = 0; i < SAMPLES; i++) {
        const [sentMs, startedMs] = [clock.wall(), clock.now()];
        const theirs = await ask(head);
        const roundTripMs = clock.now() - startedMs;
        samples.push({ offsetMs: theirs - (sentMs + roundTripMs / 2), roundTripMs });
      }
    } catch {
      // The head may be joining or leaving. Use the samples collected so far.
    }
    return bestSample(samples);
  }

  async #correct(sample: ClockSample, head: string): Promise<void> {
    const { clock, busy, expel, renew, set, slew, publish } = this.#deps;
    const change = clockChange(sample);
    const { offsetMs } = sample;
    const offsetText = `${durationText(Math.abs(offsetMs) / 1000)} ${offsetMs < 0 ? 'ahead of' : 'behind'} ${head}`;
    this.#problem = undefined;
    if (change === 'nothing') return;
    const jobs = busy();
    if (change === 'slew' || (change === 'step' && jobs)) return slew(offsetMs);
    if (jobs) {
      this.#problem = `${offsetText}; it will be set when no job runs here`;
      if (clock.now() < this.#nextExpelMs) return;
      this.#nextExpelMs = clock.now() + SYNC_INTERVAL_MS;
      return expel();
    }
    const step = () => set(clock.wall() + offsetMs);
    if (change === 'step') return step();
    await renew(step);
    publish('clock.set', `the clock was ${offsetText}, and has been set`);
  }
}
