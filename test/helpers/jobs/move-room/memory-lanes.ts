// The lanes that an in-memory host keeps. They last no longer than the agent that has kept them.
import type { Clock } from '#runtime/common/base/clock.ts';
import { type GuestExit, type GuestRef, type LaneOffer, laneRef } from '#runtime/common/model/job/guest.ts';
import { key } from './host-world.ts';
import { exitOf, type MemoryGuest } from './memory-guest.ts';

export class MemoryLanes {
  /** The IDs of the jobs that have found a lane waiting. */
  readonly used: string[] = [];
  readonly #lanes = new Map<string, { readonly until: number; readonly epoch: number }>();
  readonly #clock: Clock;
  readonly #epoch: () => number;

  constructor(clock: Clock, epoch: () => number) {
    this.#clock = clock;
    this.#epoch = epoch;
  }

  waiting(): string[] {
    const open = [...this.#lanes].filter(
      ([, { until, epoch }]) => until > this.#clock.now() && epoch === this.#epoch(),
    );
    return open.map(([name]) => name);
  }

  /** Returns the answer to `discard`. */
  discarded(ref: GuestRef, guest: MemoryGuest | undefined, offer: LaneOffer | undefined): GuestExit {
    this.#lanes.delete(key(ref));
    if (guest === undefined || offer === undefined) return exitOf(guest);
    this.#lanes.set(key(laneRef(ref.home, offer)), { until: this.#clock.now() + offer.keepMs, epoch: this.#epoch() });
    return { ...exitOf(guest), isLaneKept: true };
  }

  take(ref: GuestRef): void {
    if (this.waiting().includes(key(ref))) this.used.push(ref.id);
    this.#lanes.delete(key(ref));
  }
}
