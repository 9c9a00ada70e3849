// Holds a guest that outgrows this member until its home has moved it. See "Memory pressure" in docs/internals/balancer.md.
import { type Clock, sleep } from '../../../common/base/clock.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import type { Log } from '../../../common/base/log.ts';
import { pollAfter } from '../../../common/base/paced-polls.ts';
import {
  alarmSize,
  type CgroupMemory,
  grantedSize,
  Growth,
  isExhausted,
  isShort,
  killSize,
  type MemberMemory,
  tolerance,
} from './memory-budget.ts';

/** A job on this member. Each guest is represented by the same object for as long as it is here. */
export interface GuardedGuest {
  readonly atHome: boolean;
  /** It is neither starting nor being dumped. */
  runs(): boolean;
  /** It has `--mem`, so its memory is reserved and the kernel enforces the limit. */
  hasOwnLimit(): boolean;
  /** The bytes that would migrate, including those in swap. */
  size(): number;
  memory(): CgroupMemory;
  /** Freezes or thaws it. A signal or a migration step may thaw it too, so the call is repeated. */
  hold(isHeld: boolean): void;
  /** Sets or lifts the size at which the kernel kills it. */
  limit(bytes: number | undefined): void;
  /** Its home is away, and it has not been ended yet. */
  isOrphan(): boolean;
  /** Kills an orphan for its memory. */
  end(): void;
  /** Asks its home to move it. Resolves when it is gone, or rejects with PLUMP_REFUSED if it stays. */
  leave(): Promise<void>;
}

/** Slows all jobs down when they reach a size together. Disposing it lifts the limit. */
export interface MemoryAlarm extends Disposable {
  jobs(): CgroupMemory;
  set(bytes: number | undefined): void;
}

export interface MemoryGuardDeps {
  guests(): readonly GuardedGuest[];
  member(): MemberMemory;
  /** @param ring called whenever the kernel enforces a memory limit of the jobs */
  openAlarm(ring: () => void): MemoryAlarm;
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn' | 'debug'>;
}

/** Other programs take memory without ringing the alarm. */
const POLL_INTERVAL_MS = 1000;
/** A job that reads many files rings the alarm all the time. */
const MIN_INTERVAL_MS = 100;
/** The alarm stays open for this long after the last guest, because another one often follows. */
const LINGER_MS = 5000;
/** A guest continues after this time if its home has neither answered nor begun the dump. */
export const MAX_HELD_MS = 120_000;
/** A guest that could not leave and still grows is held again after this time, because the obstacle may be gone. */
export const RETRY_DELAY_MS = 10_000;

/** An exhausted member ends an orphan after this time, and the next one after as long again. */
const EXHAUSTED_MS = 5000;

/** A guest that could not leave. */
interface Stayer {
  readonly sinceMs: number;
  size: number;
  limit: number | undefined;
}

/** Jobs at home are never held or limited: they compete for memory and swap as they would without PlumpOS. */
export class MemoryGuard implements Disposable {
  readonly #deps: MemoryGuardDeps;
  readonly #growth = new Growth<GuardedGuest>();
  readonly #held = new Set<GuardedGuest>();
  readonly #stayers = new Map<GuardedGuest, Stayer>();
  /** Each is fixed at a guest's first refusal in a shortage, or it would grow with the guest. */
  readonly #granted = new Map<GuardedGuest, number>();
  /** Guests leave one at a time, because each one that has left may have made room for the others. */
  #leaving: { readonly guest: GuardedGuest; readonly sinceMs: number } | undefined;
  #alarm: MemoryAlarm | undefined;
  #timer: Disposable | undefined;
  #isAlarmSet = false;
  #isCheckDue = false;
  #checkedMs = Number.NEGATIVE_INFINITY;
  #hadRoomMs: number;
  #hadGuestsMs = Number.NEGATIVE_INFINITY;

  constructor(deps: MemoryGuardDeps) {
    this.#deps = deps;
    this.#hadRoomMs = deps.clock.now();
    // The previous agent may have left limits behind.
    for (const guest of deps.guests()) if (!guest.hasOwnLimit()) this.#try(() => guest.limit(undefined));
    this.#check();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    this.#leaving = undefined;
    for (const guest of this.#held) this.#release(guest);
    for (const guest of this.#stayers.keys()) this.#try(() => this.#unlimit(guest));
    this.#closeAlarm();
  }

  /** Sets the alarm before a new guest runs. */
  guestAdded(): void {
    if (!this.#isAlarmSet) this.#check();
  }

  #ring(): void {
    if (this.#isCheckDue || this.#alarm === undefined) return;
    const { clock } = this.#deps;
    this.#isCheckDue = true;
    this.#timer?.[Symbol.dispose]();
    this.#timer = clock.after(Math.max(0, this.#checkedMs + MIN_INTERVAL_MS - clock.now()), () => this.#check());
  }

  #check(): void {
    const { clock } = this.#deps;
    this.#timer?.[Symbol.dispose]();
    this.#isCheckDue = false;
    const all = this.#deps.guests();
    if (all.some(({ atHome }) => !atHome)) this.#hadGuestsMs = clock.now();
    if (clock.now() - this.#hadGuestsMs >= LINGER_MS) return this.#closeAlarm();
    this.#try(() => this.#update(all));
    this.#checkedMs = clock.now();
    this.#timer = pollAfter(clock, POLL_INTERVAL_MS, () => this.#check(), { evenAtRest: true });
  }

  #update(all: readonly GuardedGuest[]): void {
    const alarm = (this.#alarm ??= this.#deps.openAlarm(() => this.#ring()));
    const member = this.#deps.member();
    const short = isShort(member);
    const leaving = this.#leaving;
    if (leaving?.guest.runs() === true && this.#deps.clock.now() - leaving.sinceMs >= MAX_HELD_MS)
      this.#stay(leaving.guest, 'its home does not answer');
    for (const guest of this.#held)
      if (!all.includes(guest) || (!short && guest !== this.#leaving?.guest)) this.#release(guest);
    for (const guest of this.#granted.keys()) if (!short || !all.includes(guest)) this.#granted.delete(guest);
    const suspects = short ? all.filter((guest) => this.#mayHold(guest)) : [];
    const grower = this.#growth.blame(member, new Map(suspects.map((guest) => [guest, guest.size()])));
    if (grower !== undefined) this.#held.add(grower);
    for (const guest of this.#held) this.#try(() => guest.hold(true));
    // A guest that is held frees its memory when it leaves.
    if (!isExhausted(member) || this.#held.size > 0) this.#hadRoomMs = this.#deps.clock.now();
    else if (this.#deps.clock.now() - this.#hadRoomMs >= EXHAUSTED_MS) this.#endOrphan();
    for (const [guest, stayer] of this.#stayers)
      this.#try(() => {
        if (!short || !all.includes(guest) || this.#held.has(guest)) this.#unlimit(guest);
        else if (guest.runs()) this.#limit(guest, stayer, member);
      });
    // The alarm would also slow down the jobs at home.
    const isOff = all.every(({ atHome }) => atHome) || (short && all.some(({ atHome }) => atHome));
    alarm.set(isOff ? undefined : alarmSize(this.#deps.member(), alarm.jobs()));
    this.#isAlarmSet = !isOff;
    const [next] = this.#held;
    if (next !== undefined && this.#leaving === undefined) void this.#sendAway(next);
  }

  #mayHold(guest: GuardedGuest): boolean {
    if (guest.atHome || !guest.runs() || guest.hasOwnLimit() || this.#held.has(guest)) return false;
    const stayer = this.#stayers.get(guest);
    return stayer === undefined || this.#deps.clock.now() - stayer.sinceMs >= RETRY_DELAY_MS;
  }

  async #sendAway(guest: GuardedGuest): Promise<void> {
    const leaving = (this.#leaving = { guest, sinceMs: this.#deps.clock.now() });
    const ask = () => guest.leave().catch((error: unknown) => ({ error }));
    let failure = await ask();
    // Home's agent may be restarting.
    while (failure && !isRefusal(failure.error) && this.#leaving === leaving && this.#held.has(guest)) {
      await sleep(this.#deps.clock, POLL_INTERVAL_MS);
      failure = await ask();
    }
    if (this.#leaving !== leaving) return;
    this.#leaving = undefined;
    // An orphan makes room for a guest whose home is there and cannot move it.
    const hasRoom = failure && isRefusal(failure.error) && isShort(this.#deps.member()) && this.#endOrphan();
    if (failure && hasRoom !== true) this.#stay(guest, messageOf(failure.error));
    else this.#release(guest);
    this.#check();
  }

  /** Ends the largest orphan, and returns whether there was one. One that has only its result left is too small to help. */
  #endOrphan(): boolean {
    const { guests, member, clock } = this.#deps;
    const orphans = guests().filter((guest) => guest.isOrphan() && guest.size() > tolerance(member()));
    const [largest] = orphans.toSorted((a, b) => b.size() - a.size());
    this.#try(() => largest?.end());
    this.#hadRoomMs = clock.now();
    return largest !== undefined;
  }

  #stay(guest: GuardedGuest, reason: string): void {
    this.#deps.log.debug('a guest that outgrows this member cannot leave', { reason });
    this.#leaving = undefined;
    this.#stayers.set(guest, { sinceMs: this.#deps.clock.now(), size: 0, limit: undefined });
    this.#release(guest);
  }

  /** A limit of its own makes the kernel kill this guest, where it would otherwise choose the largest process. */
  #limit(guest: GuardedGuest, stayer: Stayer, member: MemberMemory): void {
    const size = guest.size();
    const hasGrown = size > stayer.size + tolerance(member);
    const granted = this.#granted.get(guest) ?? grantedSize(member, Math.max(size, guest.memory().used));
    this.#granted.set(guest, granted);
    stayer.limit = killSize(member, guest.memory(), hasGrown ? granted : (stayer.limit ?? granted));
    if (hasGrown) stayer.size = size;
    guest.limit(stayer.limit);
  }

  #unlimit(guest: GuardedGuest): void {
    this.#stayers.delete(guest);
    guest.limit(undefined);
  }

  #release(guest: GuardedGuest): void {
    this.#held.delete(guest);
    this.#try(() => guest.hold(false));
  }

  #closeAlarm(): void {
    this.#try(() => this.#alarm?.[Symbol.dispose]());
    this.#alarm = undefined;
    this.#isAlarmSet = false;
  }

  /** A failure with one guest must not affect the others. */
  #try(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#deps.log.warn("cannot guard this member's memory", { error: messageOf(error) });
    }
  }
}

function isRefusal(error: unknown): boolean {
  return error instanceof PlumpError && error.code === 'PLUMP_REFUSED';
}
