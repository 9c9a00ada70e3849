// Clears a member of guests: freezes them at once, and asks their homes to move them.
import pLimit from 'p-limit';
import { nextBackoffMs } from '../../common/base/backoff.ts';
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import type { EventRing } from '../../common/events/events.ts';
import type { Guest } from '../../jobs/host/guest.ts';
import { ARRIVING_STATES } from '../../jobs/host/core/guest-life.ts';
import type { GuestRef } from '../../common/model/job/guest.ts';

export type PoolGuest = Pick<Guest, 'ref' | 'restraint'> & {
  readonly record: Pick<Guest['record'], 'state'>;
  readonly cgroup: Pick<Guest['cgroup'], 'cpuMs'>;
};

export interface EvictionDeps {
  /** Asks the guest's home to move it. Resolves when it is gone, or rejects with the reason why it stays. */
  takeAway(ref: GuestRef): Promise<void>;
  /** Starts the process that thaws the guests if this agent dies. */
  startWatchdog(): Disposable;
  readonly events: Pick<EventRing, 'publish'>;
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn' | 'debug'>;
}

/** A guest continues after this time even if its home has not answered or its turn has not come. */
export const MAX_FROZEN_MS = 120_000;
const RETRY_BACKOFF = { initialMs: 15_000, maxMs: 300_000 };
const MAX_CONCURRENT_MOVES = 4;

/** A guest that has to leave. */
interface Leaver {
  frozenUntilMs: number;
  /** It is Infinity during a request. */
  askAtMs: number;
  backoffMs?: number;
}

/** A guest that cannot leave continues at the lowest priority, and its home is asked again with backoff. */
export class Eviction implements Disposable {
  readonly #deps: EvictionDeps;
  readonly #leavers = new Map<PoolGuest, Leaver>();
  readonly #limit = pLimit(MAX_CONCURRENT_MOVES);
  #watchdog: Disposable | undefined;

  constructor(deps: EvictionDeps) {
    this.#deps = deps;
  }

  [Symbol.dispose](): void {
    this.update([], '');
  }

  /** Whether any guest should be frozen. A migration step or a signal may thaw it, so it needs frequent updates. */
  get isFreezing(): boolean {
    return this.#watchdog !== undefined;
  }

  /**
   * @param guests the guests that have to leave. Those of earlier calls that are missing are released.
   * @param reason why they have to leave, as a phrase that follows the member's name
   */
  update(guests: readonly PoolGuest[], reason: string): void {
    const { clock, events } = this.#deps;
    const now = clock.now();
    for (const guest of this.#leavers.keys()) if (!guests.includes(guest)) this.#release(guest);
    const isFirst = this.#leavers.size === 0 && guests.length > 0;
    for (const guest of guests)
      if (!this.#leavers.has(guest)) this.#leavers.set(guest, { frozenUntilMs: now + MAX_FROZEN_MS, askAtMs: now });
    for (const [guest, { frozenUntilMs }] of this.#leavers) {
      guest.restraint.yields = now >= frozenUntilMs;
      this.#setFrozen(guest, now < frozenUntilMs);
    }
    // Everything that takes time comes after the freeze.
    this.#setWatchdog([...this.#leavers.values()].some(({ frozenUntilMs }) => now < frozenUntilMs));
    const count = guests.length;
    if (isFirst) events.publish('guests.frozen', `guests are frozen and sent away: this member ${reason}`, { count });
    for (const [guest, leaver] of this.#leavers) {
      if (now < leaver.askAtMs || ARRIVING_STATES.includes(guest.record.state)) continue;
      leaver.askAtMs = Number.POSITIVE_INFINITY;
      void this.#limit(() => this.#ask(guest, leaver));
    }
  }

  async #ask(guest: PoolGuest, leaver: Leaver): Promise<void> {
    const { takeAway, clock, events, log } = this.#deps;
    const isWanted = () => this.#leavers.get(guest) === leaver;
    try {
      if (isWanted()) await takeAway(guest.ref);
    } catch (error) {
      if (!isWanted()) return;
      // The reason may name the files of the job's user, and everybody can read the events.
      const { id } = guest.ref;
      log.debug('a guest cannot leave', { job: id, error: messageOf(error) });
      if (leaver.backoffMs === undefined)
        events.publish('guest.stays', `guest ${id} cannot leave, and continues at the lowest priority`, { id });
      leaver.frozenUntilMs = Number.NEGATIVE_INFINITY;
      leaver.backoffMs = nextBackoffMs(RETRY_BACKOFF, leaver.backoffMs);
      leaver.askAtMs = clock.now() + leaver.backoffMs;
    }
  }

  #release(guest: PoolGuest): void {
    this.#leavers.delete(guest);
    guest.restraint.yields = false;
    this.#setFrozen(guest, false);
  }

  /** A failure with one guest must not spare the others. */
  #setFrozen({ ref, restraint }: PoolGuest, isFrozen: boolean): void {
    try {
      if (isFrozen || restraint.isHeld) restraint.freeze();
      else restraint.thaw();
    } catch (error) {
      this.#deps.log.warn('cannot freeze or thaw a guest', { job: ref.id, error: messageOf(error) });
    }
  }

  #setWatchdog(isNeeded: boolean): void {
    if (isNeeded) return void (this.#watchdog ??= this.#deps.startWatchdog());
    this.#watchdog?.[Symbol.dispose]();
    this.#watchdog = undefined;
  }
}
