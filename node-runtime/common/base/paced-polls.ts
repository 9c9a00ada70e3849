// Runs the agent's polls in shared wake-ups, and slows them down together on a slow PC, where they would otherwise
// starve its jobs and its replies. While the agent has nothing to do, most polls are suspended.
import type { Clock } from './clock.ts';

/** The fraction of the time that all polls together may take. */
const SHARE = 0.04;
/** A member's load entry expires after ten periods, which limits how rarely it may be sent. */
const MAX_SLOWDOWN = 3;
/** The polls' share of the time is measured over this long. */
const WINDOW_MS = 5000;
/** The time between two shared wake-ups. Each wake-up interrupts a job and finds the CPU's caches cold. */
const TICK_MS = 1000;
/** The agent rests no sooner than this after an event, so that each poll sees its effects. */
const AWAKE_MS = 10_000;

export interface PacedClock extends Clock {
  /** Lets the agent rest whenever `isIdle` returns true. It is called at each shared wake-up, so it must be cheap. */
  restWhile(isIdle: () => boolean): void;
  /** Ends a rest, because something has happened. */
  wake(): void;
}

interface Poll {
  ticksLeft: number;
  readonly evenAtRest: boolean;
  readonly action: () => void;
}

/**
 * Like `clock.after`, for periodic work. It may run up to a second early, together with other polls, and up to
 * three times later on a slow PC. While the agent rests, it waits for the end of the rest unless `evenAtRest` is set.
 */
export function pollAfter(clock: Clock, ms: number, action: () => void, { evenAtRest = false } = {}): Disposable {
  return clock.poll === undefined ? clock.after(ms, action) : clock.poll(ms, action, evenAtRest);
}

/** Returns a clock that measures its polls, and lengthens their intervals until they take no more than their share. */
export function withPacedPolls(clock: Clock): PacedClock {
  const polls = new PacedPolls(clock);
  return {
    now: () => clock.now(),
    wall: () => clock.wall(),
    after: (ms, action) => clock.after(ms, action),
    poll: (ms, action, evenAtRest) => polls.add(ms, action, evenAtRest),
    isResting: () => polls.isResting,
    restWhile: (isIdle) => void (polls.isIdle = isIdle),
    wake: () => polls.wake(),
  };
}

class PacedPolls {
  isIdle: () => boolean = () => false;
  isResting = false;
  readonly #clock: Clock;
  readonly #polls = new Set<Poll>();
  #timer: Disposable | undefined;
  #isTicking = false;
  #slowdown = 1;
  #windowStart: number;
  #busyMs = 0;
  #wokenMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#windowStart = this.#wokenMs = clock.now();
  }

  wake(): void {
    this.#wokenMs = this.#clock.now();
    this.isResting = false;
  }

  add(ms: number, action: () => void, evenAtRest: boolean): Disposable {
    if (ms < TICK_MS) return this.#clock.after(ms * this.#slowdown, () => this.#measure(action));
    const poll = { ticksLeft: Math.round(ms / TICK_MS), evenAtRest, action };
    this.#polls.add(poll);
    this.#updateTimer();
    return { [Symbol.dispose]: () => void (this.#polls.delete(poll) && this.#updateTimer()) };
  }

  /** A timer exists only while polls wait, because it keeps the process alive. */
  #updateTimer(): void {
    if (this.#isTicking) return;
    if (this.#polls.size > 0) this.#timer ??= this.#clock.after(TICK_MS * this.#slowdown, () => this.#tick());
    else {
      this.#timer?.[Symbol.dispose]();
      this.#timer = undefined;
    }
  }

  #tick(): void {
    if (this.isIdle()) this.isResting = this.#clock.now() - this.#wokenMs >= AWAKE_MS;
    else this.wake();
    const due = [...this.#polls].filter((poll) => --poll.ticksLeft <= 0 && (poll.evenAtRest || !this.isResting));
    this.#timer = undefined;
    this.#isTicking = true;
    try {
      // One poll may cancel another that is due.
      for (const poll of due) if (this.#polls.delete(poll)) this.#measure(poll.action);
    } finally {
      this.#isTicking = false;
      this.#updateTimer();
    }
  }

  #measure(action: () => void): void {
    const startedAt = this.#clock.now();
    action();
    const now = this.#clock.now();
    this.#busyMs += now - startedAt;
    if (now - this.#windowStart < WINDOW_MS) return;
    const share = this.#busyMs / (now - this.#windowStart);
    this.#slowdown = Math.min(MAX_SLOWDOWN, Math.max(1, (this.#slowdown * share) / SHARE));
    this.#windowStart = now;
    this.#busyMs = 0;
  }
}
