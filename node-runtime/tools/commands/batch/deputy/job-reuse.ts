// Gives the job of a short command to the batch's next command. See docs/internals/short-jobs.md.
import { MAX_SHORT_MS } from '../../../../common/model/job/batch-task.ts';
import type { DeputyProcess } from './deputy-process.ts';

/** The right of one try to begin. */
export interface Turn extends Disposable {
  /** Returns the job that is to run the command, once. Without one, the try needs a new job. */
  takeIdle(): DeputyProcess | undefined;
  started(): void;
}

/** A job waits this long for a command that the batch has yet to read or print. */
const IDLE_MS = 50;
/** A command with a job of its own may be in home's queue. A job ends for it once so many others have overtaken it. */
const MAX_OVERTAKING = 128;

/** Since when a command has waited for its new job. */
interface Wait {
  readonly offers: number;
  readonly sinceMs: number;
}

export class JobReuse {
  readonly #idle = new Map<DeputyProcess, NodeJS.Timeout>();
  readonly #waiting: ((turn: Turn) => void)[] = [];
  /** The exits of the deputies that have outlasted a command. */
  readonly #exits = new Set<Promise<unknown>>();
  /** Set while a job has been offered recently. */
  #whileShort: NodeJS.Timeout | undefined;
  readonly #unstarted = new Set<Wait>();
  /** The waits for which a job has ended, and when. One that has not started after a while lacks more than a slot. */
  readonly #yielded = new Map<Wait, number>();
  /** The turns that have a job, and how many of them the room is known to hold. */
  #running = 0;
  #capacity = 0;
  #offers = 0;
  #isClosed = false;

  /** Resolves in the order of the calls. */
  nextTurn(): Promise<Turn> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#admit();
    });
  }

  /** For a retry, and for a command that a job has declined. */
  turnForNewJob(): Turn {
    return this.#turn(undefined);
  }

  offer(idle: DeputyProcess): void {
    if (!this.#exits.has(idle.exit)) void idle.exit.then(() => this.#exits.delete(idle.exit));
    this.#exits.add(idle.exit);
    if (this.#isClosed) return idle.answer();
    this.#whileShort = this.#whileShort?.refresh() ?? setTimeout(() => this.#endShortPhase(), MAX_SHORT_MS);
    if (this.#mustYield()) return idle.answer();
    const next = this.#waiting.shift();
    if (next !== undefined) return next(this.#turn(idle));
    const letEnd = () => this.#idle.delete(idle) && idle.answer();
    this.#idle.set(idle, setTimeout(letEnd, IDLE_MS));
  }

  /** Lets the idle jobs end and the waiting commands go on. It resolves when home knows of every end. */
  async close(): Promise<void> {
    this.#isClosed = true;
    while (this.#idle.size > 0) this.#takeOldest()?.answer();
    this.#endShortPhase();
    await Promise.all(this.#exits);
  }

  #endShortPhase(): void {
    clearTimeout(this.#whileShort);
    this.#whileShort = undefined;
    this.#admit();
  }

  #admit(): void {
    while (this.#waiting.length > 0 && (this.#idle.size > 0 || this.#allowsNewJob()))
      this.#waiting.shift()?.(this.#turn(this.#takeOldest()));
  }

  /** While commands are short, new jobs replace those that have ended, and one more finds out whether the room has grown. */
  #allowsNewJob(): boolean {
    const turns = this.#running + this.#unstarted.size + this.#yielded.size;
    return this.#whileShort === undefined || turns <= this.#capacity;
  }

  #mustYield(): boolean {
    const [offers, nowMs] = [++this.#offers, performance.now()];
    for (const [wait, atMs] of this.#yielded) if (nowMs - atMs >= MAX_SHORT_MS) this.#yielded.delete(wait);
    const [oldest] = this.#unstarted;
    if (oldest === undefined) return false;
    if (offers - oldest.offers < MAX_OVERTAKING && nowMs - oldest.sinceMs < MAX_SHORT_MS) return false;
    this.#unstarted.delete(oldest);
    this.#yielded.set(oldest, nowMs);
    this.#capacity = this.#running;
    return true;
  }

  #takeOldest(): DeputyProcess | undefined {
    for (const [idle, timer] of this.#idle) {
      clearTimeout(timer);
      this.#idle.delete(idle);
      return idle;
    }
    return undefined;
  }

  #turn(given: DeputyProcess | undefined): Turn {
    let idle = given;
    const wait: Wait = { offers: this.#offers, sinceMs: performance.now() };
    let isRunning = idle !== undefined;
    if (isRunning) this.#running++;
    else this.#unstarted.add(wait);
    const endWait = (): boolean => this.#unstarted.delete(wait) || this.#yielded.delete(wait);
    const started = (): void => {
      if (isRunning) return;
      isRunning = true;
      endWait();
      this.#capacity = Math.max(this.#capacity, ++this.#running);
      this.#admit();
    };
    const takeIdle = (): DeputyProcess | undefined => {
      const taken = idle;
      idle = undefined;
      return taken;
    };
    const dispose = (): void => {
      if (isRunning) this.#running--;
      else endWait();
      // The try was withdrawn.
      if (idle !== undefined) this.offer(idle);
      this.#admit();
    };
    return { takeIdle, started, [Symbol.dispose]: dispose };
  }
}
