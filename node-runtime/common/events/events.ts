// The ring buffer behind `plumpos events`.
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { ClusterEvent } from '../model/event.ts';

/** The number of past events that are stored. */
const MAX_STORED = 1000;
/** The maximum number of concurrent followers. It is bounded because any local user may follow. */
const MAX_FOLLOWERS = 64;

/** Stores this member's most recent events and passes new ones to followers. Each event is also logged. */
export class EventRing {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #stored: ClusterEvent[] = [];
  readonly #followers = new Set<(event: ClusterEvent) => void>();
  readonly #observers: ((event: ClusterEvent) => void)[] = [];
  #seq = 0;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** The number of events published so far. */
  get count(): number {
    return this.#seq;
  }

  publish(type: string, text: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const event = { seq: ++this.#seq, time: new Date(this.#clock.wall()).toISOString(), type, text, fields };
    this.#stored.push(event);
    if (this.#stored.length > MAX_STORED) this.#stored.shift();
    this.#log.info(text, { event: type, ...fields });
    for (const observer of this.#observers) observer(event);
    for (const follower of this.#followers) follower(event);
  }

  /** Returns the stored events whose sequence number is greater than `after`. */
  since(after = 0): readonly ClusterEvent[] {
    return this.#stored.filter((event) => event.seq > after);
  }

  /** Calls a part of the agent for every new event. It does not count towards the limit on followers. */
  observe(observer: (event: ClusterEvent) => void): void {
    this.#observers.push(observer);
  }

  /** Calls `follower` for every new event until disposed. Returns undefined if there are too many followers. */
  follow(follower: (event: ClusterEvent) => void): Disposable | undefined {
    if (this.#followers.size >= MAX_FOLLOWERS) return undefined;
    this.#followers.add(follower);
    return { [Symbol.dispose]: () => void this.#followers.delete(follower) };
  }
}
