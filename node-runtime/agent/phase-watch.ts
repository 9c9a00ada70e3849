// Polls the agent's phase and publishes its changes as events.
import type { Clock } from '../common/base/clock.ts';
import { pollAfter } from '../common/base/paced-polls.ts';
import type { Phase } from '../common/model/member/status.ts';
import type { EventRing } from '../common/events/events.ts';

/** Polling is fast until the member has joined, because users and tests wait for that. */
const POLL_INTERVAL_MS = 500;
const JOINED_POLL_INTERVAL_MS = 5000;

/** Publishes each change of phase (`agent.joined` …), and calls `onPoll` each time so that displays can refresh. */
export class PhaseWatch implements Disposable {
  readonly #clock: Clock;
  readonly #phase: () => Phase;
  readonly #events: EventRing;
  readonly #onPoll: () => void;
  #last: Phase | undefined;
  #timer: Disposable | undefined;

  constructor(clock: Clock, events: EventRing, phase: () => Phase, onPoll: () => void) {
    this.#clock = clock;
    this.#events = events;
    this.#phase = phase;
    this.#onPoll = onPoll;
    this.check();
  }

  /** Checks the phase now and schedules the next poll. */
  check(): void {
    this.#timer?.[Symbol.dispose]();
    const phase = this.#phase();
    if (phase !== this.#last) this.#events.publish(`agent.${phase}`, `the agent is ${phase}`, { before: this.#last });
    this.#last = phase;
    this.#onPoll();
    const check = () => this.check();
    this.#timer =
      phase === 'joined'
        ? pollAfter(this.#clock, JOINED_POLL_INTERVAL_MS, check)
        : this.#clock.after(POLL_INTERVAL_MS, check);
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }
}
