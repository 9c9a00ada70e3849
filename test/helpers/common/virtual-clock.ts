// A simulated clock for tests of asynchronous code.

import { VirtualClock as SimulatedClock } from '#runtime/policy/balance/simulator/virtual-clock.ts';

export class VirtualClock extends SimulatedClock {
  #stalledMs = 0;

  override now(): number {
    return super.now() + this.#stalledMs;
  }

  override nextDue(): number | undefined {
    const due = super.nextDue();
    return due === undefined ? undefined : due + this.#stalledMs;
  }

  /** Advances the time while nothing runs, so that every timer is late by that much. */
  stall(ms: number): void {
    this.#stalledMs += ms;
  }

  /** Like {@link pass}, but lets promises settle after every timer. */
  async passGently(ms: number): Promise<void> {
    const end = this.now() + ms;
    await settled();
    for (let due = this.nextDue(); due !== undefined && due <= end; due = this.nextDue()) {
      this.pass(Math.max(0, due - this.now()));
      await settled();
    }
    this.pass(end - this.now());
  }
}

/** Resolves once all pending promise callbacks have run. */
function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
