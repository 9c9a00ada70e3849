// A semaphore with a bounded queue that shares its slots fairly between users.
import { PlumpError } from '../../../../common/base/errors.ts';

interface Waiter {
  readonly user: string;
  readonly admit: () => void;
  readonly onQueued: (ahead: number) => void;
}

/** The fraction of the slots that one user must leave free for other users. */
const FREE_FOR_OTHERS = 1 / 8;

/**
 * A free slot goes to the waiting user who holds the fewest, and in order of arrival among equals. No user may hold all
 * slots, because a job can keep its slot for days. The empty user name is exempt from that limit.
 */
export class FairSemaphore {
  readonly #capacity: () => number;
  readonly #maxWaiting: () => number;
  readonly #waiting: Waiter[] = [];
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
      this.#waiting.some((entry) => this.#isBelowUserLimit(entry.user))
    );
  }

  /**
   * Resolves when the caller has a slot. If it must wait, the callback receives the number of waiters ahead of it.
   * @throws PlumpError PLUMP_BUSY if the queue is full; the signal's reason if it aborts first
   */
  async enter(signal: AbortSignal, onQueued: (ahead: number) => void, user = ''): Promise<void> {
    signal.throwIfAborted();
    if (!this.isFull(user)) return this.occupy(user);
    if (this.#isQueueFull(user))
      throw new PlumpError('PLUMP_BUSY', `the queue is full: ${this.#waiting.length} jobs are waiting`, {
        hint: 'try again later',
      });
    await new Promise<void>((resolve, reject) => {
      const withdraw = () => {
        const at = this.#waiting.indexOf(waiter);
        if (at >= 0) this.#waiting.splice(at, 1);
        reject(signal.reason as Error);
      };
      const admit = () => {
        signal.removeEventListener('abort', withdraw);
        resolve();
      };
      const waiter: Waiter = { user, admit, onQueued };
      signal.addEventListener('abort', withdraw, { once: true });
      this.#waiting.push(waiter);
      onQueued(this.#positionOf(user));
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
    let [at, fewest] = [-1, Number.POSITIVE_INFINITY];
    for (const [index, { user }] of this.#waiting.entries())
      if (this.slotsOf(user) < fewest && this.#isBelowUserLimit(user)) [at, fewest] = [index, this.slotsOf(user)];
    return at < 0 ? undefined : this.#waiting.splice(at, 1)[0];
  }

  /** The number of waiters that would currently be admitted before this user's newest waiter. */
  #positionOf(user: string): number {
    const waiting = new Map<string, number>();
    for (const entry of this.#waiting) waiting.set(entry.user, (waiting.get(entry.user) ?? 0) + 1);
    const own = (waiting.get(user) ?? 1) - 1;
    const turn = this.slotsOf(user) + own;
    const others = [...waiting].filter(([other]) => other !== user);
    return others.reduce(
      (sum, [other, count]) => sum + Math.min(count, Math.max(0, turn + 1 - this.slotsOf(other))),
      own,
    );
  }

  /** A full queue still accepts users who have less than an equal share of it, so that one user cannot block others. */
  #isQueueFull(user: string): boolean {
    if (this.#waiting.length < this.#maxWaiting()) return false;
    const users = new Set([user, ...this.#waiting.map((entry) => entry.user)]).size;
    return this.#waiting.filter((entry) => entry.user === user).length >= this.#maxWaiting() / users;
  }
}
