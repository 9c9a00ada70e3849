// Checks whether a head's own firewall blocks the other members.
import { type Clock, sleep } from '../base/clock.ts';
import type { Check } from '../model/status.ts';
import { type Blocking, blockingFirewall } from './linux/firewall.ts';

/** A result is reused for this long. */
const CACHE_MS = 2000;
/** A status request waits at most this long for the result, because nft can start slowly on a busy machine. */
const QUERY_TIMEOUT_MS = 1000;

/** Reads the rules on demand, because the owner may have changed them a moment ago. */
export class OwnFirewall {
  readonly #clock: Clock;
  readonly #ports: () => readonly number[];
  readonly #query: typeof blockingFirewall;
  #blocking: Blocking | undefined;
  #pending: Promise<void> | undefined;
  #queriedAt = Number.NEGATIVE_INFINITY;

  /** @param ports returns the UDP ports that other members must currently be able to reach */
  constructor(clock: Clock, ports: () => readonly number[], query: typeof blockingFirewall = blockingFirewall) {
    this.#clock = clock;
    this.#ports = ports;
    this.#query = query;
  }

  /** Returns a failed `firewall` check if the firewall blocks members, and otherwise no check. */
  checks(): Check[] {
    if (this.#blocking === undefined) return [];
    const { text, command } = this.#blocking;
    return [
      { name: 'firewall', ok: false, text: `${text}: other members cannot reach it. To let them in: ${command}` },
    ];
  }

  /** Reads the rules again, unless the last result is still fresh. */
  async look(): Promise<void> {
    if (this.#clock.now() - this.#queriedAt < CACHE_MS) return;
    this.#pending ??= this.#runQuery();
    await Promise.race([this.#pending, sleep(this.#clock, QUERY_TIMEOUT_MS)]);
  }

  async #runQuery(): Promise<void> {
    this.#blocking = await this.#query(this.#ports());
    this.#queriedAt = this.#clock.now();
    this.#pending = undefined;
  }
}
