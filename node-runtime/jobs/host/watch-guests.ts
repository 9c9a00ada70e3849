// Watches the guests of this host: reports exits to their homes and removes abandoned guests.
import type { Clock } from '../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { type GuestAges, isAbandoned, hasWaitedTooLong } from './core/abandoned.ts';
import type { Log } from '../../common/base/log.ts';
import type { GuestExit, GuestRef } from '../../common/model/job/guest.ts';
import { nextBackoffMs } from '../../common/base/backoff.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import { CLEANUP_BACKOFF } from '../job/core/cleanup-backoff.ts';
import type { HomeOps } from '../../common/model/job/guest-ops.ts';
import { durationText } from '../../common/base/duration.ts';
import type { Guest } from './guest.ts';
import { exitOf } from './resources/guest-exit.ts';
import type { Guests } from './guests.ts';
import { watchCgroup } from './linux/cgroup-events.ts';

/** What the watcher needs. */
export interface GuestWatchDeps {
  readonly guests: Pick<Guests, 'all' | 'discard' | 'onAdded' | 'endedOrphans'>;
  /** Returns the operations of a member in its role as a home. */
  homeOf(member: string): HomeOps;
  /** Returns the time since a member was last heard, or Infinity if it has left or rebooted. */
  silentMs(member: string): number;
  /** Whether this member takes a home for dead. */
  isAway?(home: string): boolean;
  /** Whether the homefs client of a running guest is gone. */
  hasLostFiles?(guest: Guest): boolean;
  /** Makes all pending calls on this home's files fail. */
  giveUpFiles(home: string): Promise<void>;
  /** Called when a guest has been reserved. */
  added?(): void;
  /** Called when a guest has exited on its own. */
  ended?(ref: GuestRef): void;
  readonly clock: Clock;
  readonly log: Log;
}

/** The kernel reports exits, so the check is only for abandoned guests. */
const CHECK_INTERVAL_MS = 2000;
/** A guest without a watch is polled. It gets one at its first poll, which the shortest jobs never reach. */
const POLL_INTERVAL_MS = 300;
const REPORT_RETRY_MS = 2000;

/** Reports each exit to the guest's home, and kills guests whose home is gone or whose reservation has expired. */
export class GuestWatch implements Disposable {
  readonly #deps: GuestWatchDeps;
  readonly #busy = new Set<Guest>();
  /** The current backoff of each guest that could not be removed. */
  readonly #backoffMs = new WeakMap<Guest, number>();
  /** The homes whose clients are being killed. That covers all of a home's guests. */
  readonly #givingUp = new Set<string>();
  readonly #watches = new Map<Guest, Disposable>();
  #timer: (Disposable & { readonly ms: number }) | undefined;
  #closed = false;

  constructor(deps: GuestWatchDeps) {
    this.#deps = deps;
    deps.guests.onAdded = () => {
      this.#schedulePoll(POLL_INTERVAL_MS);
      deps.added?.();
    };
    this.#poll();
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
    for (const watch of this.#watches.values()) watch[Symbol.dispose]();
  }

  /** Checks every guest, and keeps polling for as long as there are any. */
  #poll(): void {
    this.#timer = undefined;
    const all = this.#deps.guests.all();
    this.#updateWatches(all);
    for (const guest of all) if (!this.#busy.has(guest)) this.#check(guest);
    const areWatched = all.every((guest) => this.#watches.has(guest));
    if (all.length > 0) this.#schedulePoll(areWatched ? CHECK_INTERVAL_MS : POLL_INTERVAL_MS);
  }

  #updateWatches(all: readonly Guest[]): void {
    const running = new Set(all.filter(({ record }) => record.state === 'running'));
    for (const [guest, watch] of this.#watches) {
      if (running.has(guest)) continue;
      watch[Symbol.dispose]();
      this.#watches.delete(guest);
    }
    for (const guest of [...running].filter((each) => !this.#watches.has(each))) {
      const watch = watchCgroup(guest.cgroup.directory, () => this.#schedulePoll(POLL_INTERVAL_MS));
      if (watch !== undefined) this.#watches.set(guest, watch);
    }
  }

  /** A pending poll is kept unless it has a longer delay. */
  #schedulePoll(ms: number): void {
    if (this.#closed || (this.#timer !== undefined && this.#timer.ms <= ms)) return;
    this.#timer?.[Symbol.dispose]();
    const timer = pollAfter(this.#deps.clock, ms, () => this.#poll());
    this.#timer = { ms, [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }

  #check(guest: Guest): void {
    const { state } = guest.record;
    guest.retrySave();
    this.#restrainOrphan(guest);
    if (this.#watches.has(guest)) guest.cgroup.releaseDyingTasks();
    if (this.#wasEnded(guest)) this.#runExclusive(guest, () => this.#remove(guest));
    else if (state === 'running' && !guest.cgroup.populated) this.#runExclusive(guest, () => this.#ended(guest));
    else if (state === 'running' && this.#deps.hasLostFiles?.(guest) === true) {
      // Home treats a guest that is missing from the list as lost.
      this.#deps.log.warn("killing a guest that has lost its home's files", { job: guest.ref.id });
      this.#runExclusive(guest, () => this.#remove(guest));
    } else if (isAbandoned(this.#agesOf(guest))) {
      this.#deps.log.warn('killing an abandoned guest', { job: guest.ref.id, home: guest.ref.home });
      this.#runExclusive(guest, () => this.#remove(guest));
    }
  }

  #restrainOrphan(guest: Guest): void {
    const { isAway, log } = this.#deps;
    if (isAway === undefined || guest.atHome) return;
    try {
      guest.restraint.isOrphan = isAway(guest.ref.home);
      guest.restraint.apply();
    } catch (error) {
      log.debug('cannot change the priority of a guest', { error: messageOf(error) });
    }
  }

  #wasEnded({ ref }: Guest): boolean {
    return this.#deps.guests.endedOrphans.causeOf(ref) !== undefined;
  }

  #agesOf({ record: { state, spec }, ref, since, atHome }: Guest): GuestAges {
    const { clock, silentMs } = this.#deps;
    const homeSilentMs = atHome ? 0 : silentMs(ref.home);
    return { state, orphanMs: spec?.orphanMs, heldMs: clock.now() - since, homeSilentMs };
  }

  async #ended(guest: Guest): Promise<void> {
    const exit = exitOf(guest);
    await guest.queue.run(async () => guest.life.end());
    this.#deps.ended?.(guest.ref);
    await this.#reportExit(guest, exit);
    if (!this.#closed) await this.#remove(guest);
  }

  /**
   * Retries until home has the report or the guest is abandoned. The guest stays listed until then, because home treats
   * a job that is missing from the list as lost.
   */
  async #reportExit(guest: Guest, exit: GuestExit): Promise<void> {
    const { clock, homeOf } = this.#deps;
    while (!this.#closed && !isAbandoned(this.#agesOf(guest))) {
      try {
        return await homeOf(guest.ref.home).exited(guest.ref, exit);
      } catch (error) {
        // Home already knows of the exit from the job's deputy.
        if (error instanceof PlumpError && error.code === 'PLUMP_DENIED') return;
        this.#deps.log.debug('cannot report the exit of a guest to its home', { error: messageOf(error) });
        await new Promise<void>((resolve) => void clock.after(REPORT_RETRY_MS, resolve));
      }
    }
  }

  /** The guests of one home share their clients, so those are killed only when all of them are given up. */
  async #remove(guest: Guest): Promise<void> {
    const { guests } = this.#deps;
    const { home } = guest.ref;
    const ofHome = [guest, ...guests.all().filter(({ ref }) => ref.home === home)];
    const { spec } = guest.record;
    if (spec !== undefined && hasWaitedTooLong(this.#agesOf(guest)))
      guests.endedOrphans.add(guest.ref, `its home was silent for ${durationText(spec.orphanMs / 1000)} (orphan-ttl)`);
    const isGivenUp = (other: Guest) => this.#wasEnded(other) || hasWaitedTooLong(this.#agesOf(other));
    const isGone = spec !== undefined && ofHome.every(isGivenUp);
    await Promise.all([guests.discard(guest.ref), isGone && this.#giveUp(home)]);
  }

  async #giveUp(home: string): Promise<void> {
    if (this.#givingUp.has(home)) return;
    this.#givingUp.add(home);
    await this.#deps.giveUpFiles(home).finally(() => this.#givingUp.delete(home));
  }

  #runExclusive(guest: Guest, work: () => Promise<void>): void {
    this.#busy.add(guest);
    const free = () => void this.#busy.delete(guest);
    work().then(free, (error: unknown) => {
      const { log, clock } = this.#deps;
      const before = this.#backoffMs.get(guest);
      if (before === undefined) log.warn('cannot remove a guest yet', { error: messageOf(error) });
      const wait = nextBackoffMs(CLEANUP_BACKOFF, before);
      this.#backoffMs.set(guest, wait);
      clock.after(wait, free);
    });
  }
}
