// A simulated clock for tests of asynchronous code.

import { VirtualClock as SimulatedClock } from '#runtime/balance/simulator/virtual-clock.ts';

export class VirtualClock extends SimulatedClock {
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
