import { PlumpError } from '../../base/errors.ts';

interface Waiter {
  readonly who: string;
  readonly pass: () => void;
  readonly tell: (before: number) => void;
}

/** Of all places, as parts of this: kept free for others by who has a name. */
const FREE_FOR_OTHERS = 1 / 8;

/**
 * Lets so many through at once; a bounded number waits, in the order of coming. Where there are several who come again and again, the next
 * place is for the one that has the fewest, and nobody has all of them: what is inside may stay for days.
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

  /** Takes a place without asking: for what was inside before the agent was killed. */
  occupy(who = ''): void {
    this.#inside.set(who, this.#of(who) + 1);
  }

  /** Would somebody who comes now have to wait? */
  isFull(who = ''): boolean {
    return this.#count >= this.#width() || !this.#mayPass(who) || this.#waiting.some((one) => this.#mayPass(one.who));
  }

  /**
   * Resolves when there is a place; `tell` hears how many are before it when there is none yet.
   * @throws PlumpError PLUMP_BUSY when too many wait already; the signal's reason when it aborts first.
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

  /** Lets in whom there is a place for: there may be more places by now. */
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

  /** How many of those who wait will pass before the last one who came, as things are. */
  #before(who: string): number {
    const waiting = new Map<string, number>();
    for (const one of this.#waiting) waiting.set(one.who, (waiting.get(one.who) ?? 0) + 1);
    const own = (waiting.get(who) ?? 1) - 1;
    const turn = this.#of(who) + own;
    const others = [...waiting].filter(([one]) => one !== who);
    return others.reduce((sum, [one, count]) => sum + Math.min(count, Math.max(0, turn + 1 - this.#of(one))), own);
  }

  /** Nobody fills the queue for all: whoever has less than her share of it still comes in. */
  #isCrowded(who: string): boolean {
    if (this.#waiting.length < this.#most()) return false;
    const users = new Set([who, ...this.#waiting.map((one) => one.who)]).size;
    return this.#waiting.filter((one) => one.who === who).length >= this.#most() / users;
  }
}
