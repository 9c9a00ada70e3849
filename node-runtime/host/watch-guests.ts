import type { Clock } from '../base/clock.ts';
import { messageOf, PlumpError } from '../base/errors.ts';
import { type Held, isAbandoned, isOrphan } from './core/abandoned.ts';
import type { Log } from '../base/log.ts';
import type { GuestExit, GuestRef } from '../model/guest.ts';
import { nextBackoffMs } from '../base/backoff.ts';
import { CLEANUP_BACKOFF } from '../job/core/cleanup-backoff.ts';
import type { HomeOps } from '../model/guest-ops.ts';
import type { Guest } from './guest.ts';
import { exitOf } from './guest-exit.ts';
import type { Guests } from './guests.ts';

/** What the watch needs. */
export interface GuestWatchDeps {
  readonly guests: Pick<Guests, 'all' | 'discard' | 'onCome'>;
  /** A member as the home of its jobs. */
  homeOf(member: string): HomeOps;
  /** Milliseconds since a member was last heard; Infinity when it left or was booted again. */
  silentMs(member: string): number;
  /** Whatever waits for the files of this home fails. */
  giveUpFiles(home: string): Promise<void>;
  /** A guest ended by itself. */
  ended?(ref: GuestRef): void;
  readonly clock: Clock;
  readonly log: Log;
}

const POLL_INTERVAL_MS = 300;
const TELL_RETRY_MS = 2000;

/** Sees guests end and tells their homes; ends those whose home fell silent for good, or never sent what it announced. */
export class GuestWatch implements Disposable {
  readonly #deps: GuestWatchDeps;
  readonly #busy = new Set<Guest>();
  /** How long each was waited for that did not go. */
  readonly #waits = new WeakMap<Guest, number>();
  /** Homes whose files are being given up: once is enough for all their guests. */
  readonly #givingUp = new Set<string>();
  #timer: Disposable | undefined;
  #closed = false;

  constructor(deps: GuestWatchDeps) {
    this.#deps = deps;
    deps.guests.onCome = () => this.#wake();
    this.#look();
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#timer?.[Symbol.dispose]();
  }

  /** Looks at all of them, and again as long as there are any. */
  #look(): void {
    this.#timer = undefined;
    const all = this.#deps.guests.all();
    for (const guest of all) if (!this.#busy.has(guest)) this.#lookAt(guest);
    if (all.length > 0) this.#wake();
  }

  #wake(): void {
    if (!this.#closed) this.#timer ??= this.#deps.clock.after(POLL_INTERVAL_MS, () => this.#look());
  }

  #lookAt(guest: Guest): void {
    const { state } = guest.record;
    guest.catchUp();
    if (state === 'running' && !guest.cgroup.populated) this.#during(guest, () => this.#ended(guest));
    else if (isAbandoned(this.#held(guest))) {
      this.#deps.log.warn('killing an abandoned guest', { job: guest.ref.id, home: guest.ref.home });
      this.#during(guest, () => this.#drop(guest));
    }
  }

  #held({ record: { state, spec }, ref, since, atHome }: Guest): Held {
    const { clock, silentMs } = this.#deps;
    const homeSilentMs = atHome ? 0 : silentMs(ref.home);
    return { state, orphanMs: spec?.orphanMs, heldMs: clock.now() - since, homeSilentMs };
  }

  async #ended(guest: Guest): Promise<void> {
    const exit = exitOf(guest);
    await guest.queue.run(async () => guest.note({ state: 'over' }));
    this.#deps.ended?.(guest.ref);
    await this.#tell(guest, exit);
    if (!this.#closed) await this.#drop(guest);
  }

  /** Until home has heard it, or does not want it any more: it is in our list so long. Home takes for lost what is not. */
  async #tell(guest: Guest, exit: GuestExit): Promise<void> {
    const { clock, homeOf } = this.#deps;
    while (!this.#closed && !isAbandoned(this.#held(guest))) {
      try {
        return await homeOf(guest.ref.home).exited(guest.ref, exit);
      } catch (error) {
        // It knows already, from the job's deputy.
        if (error instanceof PlumpError && error.code === 'PLUMP_DENIED') return;
        this.#deps.log.debug('cannot report the exit of a guest to its home', { error: messageOf(error) });
        await new Promise<void>((resolve) => void clock.after(TELL_RETRY_MS, resolve));
      }
    }
  }

  /** The guests of a home share their way to its files: that is given up when none of them waits for that home any more. */
  async #drop(guest: Guest): Promise<void> {
    const { guests } = this.#deps;
    const { home } = guest.ref;
    const ofHome = [guest, ...guests.all().filter(({ ref }) => ref.home === home)];
    const isGone = guest.record.spec !== undefined && ofHome.every((one) => isOrphan(this.#held(one)));
    await Promise.all([guests.discard(guest.ref), isGone && this.#giveUp(home)]);
  }

  async #giveUp(home: string): Promise<void> {
    if (this.#givingUp.has(home)) return;
    this.#givingUp.add(home);
    await this.#deps.giveUpFiles(home).finally(() => this.#givingUp.delete(home));
  }

  #during(guest: Guest, work: () => Promise<void>): void {
    this.#busy.add(guest);
    const free = () => void this.#busy.delete(guest);
    work().then(free, (error: unknown) => {
      const { log, clock } = this.#deps;
      const before = this.#waits.get(guest);
      if (before === undefined) log.warn('cannot remove a guest yet', { error: messageOf(error) });
      const wait = nextBackoffMs(CLEANUP_BACKOFF, before);
      this.#waits.set(guest, wait);
      clock.after(wait, free);
    });
  }
}
