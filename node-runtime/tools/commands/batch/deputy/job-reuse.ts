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
/** How often the room is probed and a job ends again for a queued try, and how long a job is kept for an asking one. */
const AGAIN_MS = 500;

export class JobReuse {
  readonly #idle = new Map<DeputyProcess, NodeJS.Timeout>();
  readonly #waiting: ((turn: Turn) => void)[] = [];
  /** The exits of the deputies that have outlasted a command. */
  readonly #exits = new Set<Promise<unknown>>();
  /** Set while a job has been offered recently. */
  #whileShort: NodeJS.Timeout | undefined;
  /** The open turns, and how many of them the room is taken to hold. */
  #turns = 0;
  #capacity = 0;
  /** The turns with a new job of which home has not said yet whether it must wait. */
  readonly #asking = new Set<symbol>();
  /** The turns that wait for a CPU, before and after a job has ended for them. */
  readonly #queued = new Set<symbol>();
  readonly #yielded = new Set<symbol>();
  #yieldedAtMs = 0;
  /** The latest turn that probes the room, until its outcome is known. */
  #probe: symbol | undefined;
  /** Set while no new job may probe the room. */
  #probePause: NodeJS.Timeout | undefined;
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

  /** The job is given to a command once the turn of its last one has been disposed. */
  offer(idle: DeputyProcess): void {
    if (!this.#exits.has(idle.exit)) void idle.exit.then(() => this.#exits.delete(idle.exit));
    this.#exits.add(idle.exit);
    if (this.#isClosed) return idle.answer();
    this.#whileShort = this.#whileShort?.refresh() ?? setTimeout(() => this.#endShortPhase(), MAX_SHORT_MS);
    const letEnd = (): void => {
      this.#idle.delete(idle);
      idle.answer();
      this.#admit();
    };
    this.#idle.set(idle, setTimeout(letEnd, this.#waiting.length > 0 ? AGAIN_MS : IDLE_MS));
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
    while (this.#idle.size > 0 && this.#mustYield()) this.#takeOldest()?.answer();
    while (this.#waiting.length > 0) {
      // One job is kept until it is clear that no earlier command needs its CPU.
      const hasIdle = this.#idle.size > Math.min(1, this.#asking.size);
      if (!hasIdle && !this.#allowsNewJob()) return;
      this.#waiting.shift()?.(this.#turn(hasIdle ? this.#takeOldest() : undefined));
    }
  }

  /** While commands are short, new jobs replace those that have ended. Now and then, one more probes the room. */
  #allowsNewJob(): boolean {
    const room = this.#capacity - this.#turns - this.#idle.size;
    return this.#whileShort === undefined || room > 0 || (room === 0 && this.#probePause === undefined);
  }

  #pauseProbes(ms: number): void {
    clearTimeout(this.#probePause);
    this.#probePause = ms > 0 ? setTimeout(() => this.#pauseProbes(0), ms).unref() : undefined;
    if (ms === 0) this.#admit();
  }

  #endProbe(turn: symbol, pauseMs: number): void {
    if (turn !== this.#probe) return;
    this.#probe = undefined;
    this.#pauseProbes(pauseMs);
  }

  /** A later command may wait for an earlier one, so a job ends for each command in home's queue. */
  #mustYield(): boolean {
    const nowMs = performance.now();
    const [queued] = this.#queued;
    if (queued === undefined && (this.#yielded.size === 0 || nowMs - this.#yieldedAtMs < AGAIN_MS)) return false;
    if (queued !== undefined && this.#queued.delete(queued)) this.#yielded.add(queued);
    this.#yieldedAtMs = nowMs;
    return true;
  }

  #dequeue(turn: symbol): void {
    this.#asking.delete(turn);
    this.#queued.delete(turn);
    this.#yielded.delete(turn);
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
    const turn = Symbol();
    if (given === undefined) this.#asking.add(turn);
    let [idle, hasStarted] = [given, false];
    this.#turns++;
    if (given === undefined && this.#turns + this.#idle.size > this.#capacity) {
      this.#probe = turn;
      this.#capacity++;
      // A busy home answers late, and probes must not pile up in its queue.
      this.#pauseProbes(MAX_SHORT_MS);
    }
    const setQueued = (isQueued: boolean): void => {
      this.#dequeue(turn);
      if (isQueued) this.#queued.add(turn);
      if (isQueued) this.#endProbe(turn, AGAIN_MS);
      const held = this.#turns + this.#idle.size - this.#queued.size;
      this.#capacity = isQueued ? held : Math.max(this.#capacity, held);
      this.#admit();
    };
    const started = (): void => {
      hasStarted = true;
      setQueued(false);
      this.#endProbe(turn, 0);
    };
    const takeIdle = (): DeputyProcess | undefined => {
      const taken = idle;
      idle = undefined;
      return taken;
    };
    const dispose = (): void => {
      this.#turns--;
      this.#dequeue(turn);
      this.#endProbe(turn, AGAIN_MS);
      // The try was withdrawn.
      if (idle !== undefined) this.offer(idle);
      // A declined command asks for a new job, and no later one may take its place.
      else if (given !== undefined && !hasStarted) this.#capacity = Math.max(0, this.#capacity - 1);
      this.#admit();
    };
    return { takeIdle, setQueued, started, [Symbol.dispose]: dispose };
  }
}
