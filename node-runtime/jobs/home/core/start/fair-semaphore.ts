// A semaphore with a bounded queue that shares its slots fairly between users.
import { PlumpError } from '../../../../common/base/errors.ts';
import { Turns } from '../../../../common/model/job/turns.ts';

interface Waiter {
  readonly user: string;
  readonly admit: () => void;
  readonly onQueued: (ahead: number) => void;
}

/** The fraction of the slots that one user must leave free for other users. */
const FREE_FOR_OTHERS = 1 / 8;

/**
 * A free slot goes to the waiting user who holds the fewest. Equal users take turns, and so do a user's batches. No user
 * may hold all slots, because a job can keep its slot for days. The empty user name is exempt from that limit.
 */
export class FairSemaphore {
  readonly #capacity: () => number;
  readonly #maxWaiting: () => number;
  readonly #waiting = new Turns<Waiter>();
  readonly #slotsByUser = new Map<string, number>();

  constructor(capacity: () => number, maxWaiting: () => number) {
    this.#capacity = capacity;
    this.#maxWaiting = maxWaiting;
  }

  /** Takes a slot regardless of the limits. Recovery uses this for jobs that were running under the previous agent. */
  occupy(user = ''): void {
    this.#slotsByUser.set(user, this.slotsOf(user) + 1);
  }

  /** Whether this user would have to wait now. */
  isFull(user = ''): boolean {
    return (
      this.#count >= this.#capacity() ||
      !this.#isBelowUserLimit(user) ||
      Iterator.from(this.#waiting).some((entry) => this.#isBelowUserLimit(entry.user))
    );
  }

  /**
   * Resolves when the caller has a slot. If it must wait, the callback receives the number of waiters ahead of it.
   * @throws PlumpError PLUMP_BUSY if the queue is full; the signal's reason if it aborts first
   */
  async enter(signal: AbortSignal, onQueued: (ahead: number) => void, user = '', batch = ''): Promise<void> {
    signal.throwIfAborted();
    if (!this.isFull(user)) return this.occupy(user);
    if (this.#isQueueFull(user))
      throw new PlumpError('PLUMP_BUSY', `the queue is full: ${this.#waiting.size} jobs are waiting`, {
        hint: 'try again later',
      });
    await new Promise<void>((resolve, reject) => {
      const withdraw = () => {
        this.#waiting.delete(waiter);
        reject(signal.reason as Error);
      };
      const admit = () => {
        signal.removeEventListener('abort', withdraw);
        resolve();
      };
      const waiter: Waiter = { user, admit, onQueued };
      signal.addEventListener('abort', withdraw, { once: true });
      this.#waiting.add(waiter, `${user} ${batch}`);
      onQueued(this.#positionOf(waiter));
    });
  }

  leave(user = ''): void {
    const remaining = this.slotsOf(user) - 1;
    if (remaining > 0) this.#slotsByUser.set(user, remaining);
    else this.#slotsByUser.delete(user);
    this.admit();
  }

  /** Gives free slots to waiters. Call it when the capacity may have grown. */
  admit(): void {
    while (this.#count < this.#capacity()) {
      const next = this.#next();
      if (next === undefined) return;
      this.#waiting.take(next);
      this.occupy(next.user);
      next.admit();
    }
  }

  get #count(): number {
    return [...this.#slotsByUser.values()].reduce((sum, slots) => sum + slots, 0);
  }

  slotsOf(user: string): number {
    return this.#slotsByUser.get(user) ?? 0;
  }

  #isBelowUserLimit(user: string): boolean {
    const capacity = this.#capacity();
    return user === '' || this.slotsOf(user) < capacity - Math.floor(capacity * FREE_FOR_OTHERS);
  }

  #next(): Waiter | undefined {
    let next: Waiter | undefined;
    for (const waiter of this.#waiting) {
      const holdsFewer = next === undefined || this.slotsOf(waiter.user) < this.slotsOf(next.user);
      if (holdsFewer && this.#isBelowUserLimit(waiter.user)) next = waiter;
    }
    return next;
  }

  /** The number of waiters that would currently be admitted before this one. */
  #positionOf(waiter: Waiter): number {
    const { user } = waiter;
    const waiting = new Map<string, number>();
    for (const entry of this.#waiting) waiting.set(entry.user, (waiting.get(entry.user) ?? 0) + 1);
    const own = [...this.#waiting].filter((entry) => entry.user === user).indexOf(waiter);
    const turn = this.slotsOf(user) + own;
    const others = [...waiting].filter(([other]) => other !== user);
    return others.reduce(
      (sum, [other, count]) => sum + Math.min(count, Math.max(0, turn + 1 - this.slotsOf(other))),
      own,
    );
  }

  /** A full queue still accepts users who have less than an equal share of it, so that one user cannot block others. */
  #isQueueFull(user: string): boolean {
    if (this.#waiting.size < this.#maxWaiting()) return false;
    const users = [...this.#waiting].map((entry) => entry.user);
    return users.filter((other) => other === user).length >= this.#maxWaiting() / new Set([user, ...users]).size;
  }
}
