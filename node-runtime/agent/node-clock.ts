import type { Clock } from '../base/clock.ts';
import { durationText } from '../base/duration.ts';
import { messageOf } from '../base/errors.ts';
import type { Log } from '../base/log.ts';
import { bestSample, type ClockSample, clockChange } from './core/clock-change.ts';
import { isLiving, type NodeView } from '../model/member.ts';
import type { Check } from '../model/status.ts';
import { MIN_SANE_CLOCK } from './member-status.ts';

/** What a node's clock needs. */
export interface NodeClockDeps {
  members(): readonly NodeView[];
  /** The wall clock of a member, by overlay address (ms since 1970). Rejects when it does not answer. */
  ask(member: string): Promise<number>;
  /** Whether a job of anybody's runs here: its clock must not jump. */
  busy(): boolean;
  /** Sends the jobs of others away. */
  clear(): void;
  /** Leaves the cluster, does this, and comes back with a new key. */
  renew(change: () => void): Promise<void>;
  set(wallMs: number): void;
  slew(ms: number): void;
  readonly clock: Clock;
  readonly log: Log;
  publish(type: string, text: string): void;
}

const SAMPLES = 3;
/** Between looks for a head: at first before any job can come here, later it is no matter of seconds. */
const SOON_MS = 500;
const LATER_MS = 5000;
const SOON_FOR_MS = 60_000;
/** Between looks at its clock. */
const RETRY_DELAY_MS = 5 * 60_000;

/**
 * Keeps a node's clock with the heads': spare PCs have empty batteries, or local time where UTC belongs, and jobs would see times of
 * their own files that have not come yet. All nodes follow the same head. Where there is none, clocks are left as they are.
 */
export class NodeClock implements Disposable {
  readonly #deps: NodeClockDeps;
  readonly #begunMs: number;
  #timer: Disposable | undefined;
  /** Whose clock it goes by, as long as that one lives: others may differ. */
  #followed: string | undefined;
  /** What could not be set yet, because a job is here. */
  #problem: string | undefined;

  /** When guests are sent away, the next time. */
  #clearMs = 0;

  constructor(deps: NodeClockDeps) {
    this.#deps = deps;
    this.#begunMs = deps.clock.now();
    this.#later(SOON_MS);
  }

  /** Why no guests may come: it is so far from the heads' that they would see it, and cannot be set yet. */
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

  #later(ms: number): void {
    this.#timer = this.#deps.clock.after(ms, () => {
      this.#look().then(
        (looked) => this.#again(looked),
        (error: unknown) => {
          this.#deps.log.warn("cannot set this node's clock", { error: messageOf(error) });
          this.#again(true);
        },
      );
    });
  }

  #again(looked: boolean): void {
    if (this.#timer === undefined) return;
    const isNew = this.#deps.clock.now() - this.#begunMs < SOON_FOR_MS;
    // What waits for the end of a job is done soon after it.
    if (looked) this.#later(this.#problem === undefined ? RETRY_DELAY_MS : LATER_MS);
    else this.#later(isNew ? SOON_MS : LATER_MS);
  }

  /** @returns whether a head has answered */
  async #look(): Promise<boolean> {
    const living = this.#deps.members().filter((one) => one.kind === 'head' && !one.self && isLiving(one));
    // Who has nobody to go by is as right as any.
    if (living.length === 0) this.#problem = undefined;
    const followed = living.filter(({ id }) => id === this.#followed);
    for (const head of followed.length > 0 ? followed : living.toSorted((a, b) => (a.id < b.id ? -1 : 1))) {
      const sample = await this.#compare(head.overlay);
      if (sample === undefined || this.#deps.clock.wall() + sample.offsetMs < MIN_SANE_CLOCK) continue;
      this.#followed = head.id;
      await this.#change(sample, head.name);
      return true;
    }
    return false;
  }

  async #compare(head: string): Promise<ClockSample | undefined> {
    const { clock, ask } = this.#deps;
    const samples: ClockSample[] = [];
    try {
      for (let i = 0; i < SAMPLES; i++) {
        const [sentMs, begun] = [clock.wall(), clock.now()];
        const theirs = await ask(head);
        const roundTripMs = clock.now() - begun;
        samples.push({ offsetMs: theirs - (sentMs + roundTripMs / 2), roundTripMs });
      }
    } catch {
      // It has just come, or is about to go.
    }
    return bestSample(samples);
  }

  async #change(sample: ClockSample, head: string): Promise<void> {
    const { clock, busy, clear, renew, set, slew, publish } = this.#deps;
    const change = clockChange(sample);
    const { offsetMs } = sample;
    const off = `${durationText(Math.abs(offsetMs) / 1000)} ${offsetMs < 0 ? 'ahead of' : 'behind'} ${head}`;
    this.#problem = undefined;
    if (change === 'nothing') return;
    const jobs = busy();
    if (change === 'slew' || (change === 'step' && jobs)) return slew(offsetMs);
    if (jobs) {
      this.#problem = `${off}; it will be set when no job runs here`;
      if (clock.now() < this.#clearMs) return;
      this.#clearMs = clock.now() + RETRY_DELAY_MS;
      return clear();
    }
    const step = () => set(clock.wall() + offsetMs);
    if (change === 'step') return step();
    await renew(step);
    publish('clock.set', `the clock was ${off}, and has been set`);
  }
}
