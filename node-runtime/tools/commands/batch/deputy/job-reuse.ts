// Gives the job of a short command to the batch's next command. See docs/internals/short-jobs.md.
import { MAX_SHORT_MS } from '../../../../common/model/job/batch-task.ts';
import type { DeputyProcess } from './deputy-process.ts';

/** The right of one try to begin. */
export interface Turn extends Disposable {
  /** Returns the job that is to run the command, once. Without one, the try needs a new job. */
  takeIdle(): DeputyProcess | undefined;
  /** Says whether the try's new job waits in home's queue for a CPU. */
  setQueued(isQueued: boolean): void;
  started(): void;
}

/** A job waits this long for a command that the batch has yet to read or print. */
const IDLE_MS = 50;
/** How often a new job finds out whether the room has grown, and a job ends again for a try that is still queued. */
const AGAIN_MS = 500;

export class JobReuse {
  readonly #idle = new Map<DeputyProcess, NodeJS.Timeout>();
  readonly #waiting: ((turn: Turn) => void)[] = [];
  /** The exits of the deputies that have outlasted a command. */
  readonly #exits = new Set<Promise<unknown>>();
  /** Set while a job has been offered recently. */
  #whileShort: NodeJS.Timeout | undefined;
  /** The turns that wait for a CPU, before and after a job has ended for them. */
  readonly #queued = new Set<symbol>();
  readonly #yieldedAt = new Map<symbol, number>();
  /** The open turns, and how many of them the room is taken to hold. */
  #turns = 0;
  #capacity = 0;
  #probeAtMs = 0;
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

  /** While commands are short, new jobs replace those that have ended. Now and then, one more probes the room. */
  #allowsNewJob(): boolean {
    if (this.#whileShort === undefined || this.#turns < this.#capacity) return true;
    return this.#turns === this.#capacity && performance.now() >= this.#probeAtMs;
  }

  /** Commands start in order, so each one in home's queue gets a CPU before a later one takes a job. */
  #mustYield(): boolean {
    const nowMs = performance.now();
    const [[queued], [[yielded, atMs] = [undefined, nowMs]]] = [this.#queued, this.#yieldedAt];
    const due = queued ?? (nowMs - atMs >= AGAIN_MS ? yielded : undefined);
    if (due === undefined) return false;
    this.#dequeue(due);
    this.#yieldedAt.set(due, nowMs);
    return true;
  }

  #dequeue(turn: symbol): void {
    this.#queued.delete(turn);
    this.#yieldedAt.delete(turn);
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
    const key = Symbol();
    let [idle, hasStarted] = [given, false];
    let isProbe = ++this.#turns > this.#capacity && given === undefined;
    if (isProbe) [this.#capacity, this.#probeAtMs] = [this.#capacity + 1, performance.now() + AGAIN_MS];
    const setQueued = (isQueued: boolean): void => {
      this.#dequeue(key);
      if (!isQueued) return;
      isProbe = false;
      this.#queued.add(key);
      this.#capacity = this.#turns + this.#idle.size - this.#queued.size;
    };
    const started = (): void => {
      hasStarted = true;
      this.#dequeue(key);
      if (isProbe) this.#probeAtMs = 0;
      this.#admit();
    };
    const takeIdle = (): DeputyProcess | undefined => {
      const taken = idle;
      idle = undefined;
      return taken;
    };
    const dispose = (): void => {
      this.#turns--;
      this.#dequeue(key);
      // The try was withdrawn.
      if (idle !== undefined) this.offer(idle);
      // A declined command asks for a new job, and no later one may take its place.
      else if (given !== undefined && !hasStarted) this.#capacity = Math.max(0, this.#capacity - 1);
      this.#admit();
    };
    return { takeIdle, setQueued, started, [Symbol.dispose]: dispose };
  }
}
