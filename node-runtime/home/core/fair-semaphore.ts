// A semaphore with a bounded queue that shares its slots fairly between users.
import { PlumpError } from '../../base/errors.ts';

interface Waiter {
  readonly who: string;
  readonly pass: () => void;
  readonly tell: (before: number) => void;
}

/** The fraction of the slots that one user must leave free for other users. */
const FREE_FOR_OTHERS = 1 / 8;

/**
 * A free slot goes to the waiting user who holds the fewest, and in order of arrival among equals. No user may hold all
 * slots, because a job can keep its slot for days. The empty user name is exempt from that limit.
 */
export class FairSemaphore {
  readonly #width: () => number;
  readonly #most: () => number;
  readonly #waiting: Waiter[] = [];
  readonly #inside = new Map<string, number>();

  constructor(width: () => number, most: () => number) {
    this.#width = width;
    this.#most = most;
  }

  /** Takes a slot regardless of the limits. Recovery uses this for jobs that were running under the previous agent. */
  occupy(who = ''): void {
    this.#inside.set(who, this.#of(who) + 1);
  }

  /** Whether this user would have to wait now. */
  isFull(who = ''): boolean {
    return this.#count >= this.#width() || !this.#mayPass(who) || this.#waiting.some((one) => this.#mayPass(one.who));
  }

  /**
   * Resolves when the caller has a slot. If it must wait, the callback receives the number of waiters ahead of it.
   * @throws PlumpError PLUMP_BUSY if the queue is full; the signal's reason if it aborts first
   */
  async enter(signal: AbortSignal, tell: (before: number) => void, who = ''): Promise<void> {
    signal.throwIfAborted();
    if (!this.isFull(who)) return this.occupy(who);
    if (this.#isCrowded(who))
      throw new PlumpError('PLUMP_BUSY', `the queue is full: ${this.#waiting.length} jobs are waiting`, {
        hint: 'try again later',
      });
    await new Promise<void>((resolve, reject) => {
      const withdraw = () => {
        const at = this.#waiting.indexOf(waiter);
        if (at >= 0) this.#waiting.splice(at, 1);
        reject(signal.reason as Error);
      };
      const pass = () => {
        signal.removeEventListener('abort', withdraw);
        resolve();
      };
      const waiter: Waiter = { who, pass, tell };
      signal.addEventListener('abort', withdraw, { once: true });
      this.#waiting.push(waiter);
      tell(this.#before(who));
    });
  }

  leave(who = ''): void {
    const left = this.#of(who) - 1;
    if (left > 0) this.#inside.set(who, left);
    else this.#inside.delete(who);
    this.admit();
  }

  /** Gives free slots to waiters. Call it when the capacity may have grown. */
  admit(): void {
    while (this.#count < this.#width()) {
      const next = this.#next();
      if (next === undefined) return;
      this.occupy(next.who);
      next.pass();
    }
  }

  get #count(): number {
    return [...this.#inside.values()].reduce((sum, one) => sum + one, 0);
  }

  #of(who: string): number {
    return this.#inside.get(who) ?? 0;
  }

  #mayPass(who: string): boolean {
    const width = this.#width();
    return who === '' || this.#of(who) < width - Math.floor(width * FREE_FOR_OTHERS);
  }

  #next(): Waiter | undefined {
    let [at, least] = [-1, Number.POSITIVE_INFINITY];
    for (const [index, { who }] of this.#waiting.entries())
      if (this.#of(who) < least && this.#mayPass(who)) [at, least] = [index, this.#of(who)];
    return at < 0 ? undefined : this.#waiting.splice(at, 1)[0];
  }

  /** The number of waiters that would currently be admitted before this user's newest waiter. */
  #before(who: string): number {
    const waiting = new Map<string, number>();
    for (const one of this.#waiting) waiting.set(one.who, (waiting.get(one.who) ?? 0) + 1);
    const own = (waiting.get(who) ?? 1) - 1;
    const turn = this.#of(who) + own;
    const others = [...waiting].filter(([one]) => one !== who);
    return others.reduce((sum, [one, count]) => sum + Math.min(count, Math.max(0, turn + 1 - this.#of(one))), own);
  }

  /** A full queue still accepts users who have less than an equal share of it, so that one user cannot block others. */
  #isCrowded(who: string): boolean {
    if (this.#waiting.length < this.#most()) return false;
    const users = new Set([who, ...this.#waiting.map((one) => one.who)]).size;
    return this.#waiting.filter((one) => one.who === who).length >= this.#most() / users;
  }
}
