// Applies the pause, the throttle and the kills of a detached sweep to its jobs, including those in home's queue.
import type { Deputy } from './deputy/deputy.ts';

/** What the user has asked for. */
export interface Steering {
  /** The most jobs that may run or wait in home's queue. It is 0 during a pause. */
  readonly limit: number;
  /** The numbers of the jobs that are to fail, whether they run or would run again. */
  readonly kills: readonly number[];
}

/** The right of one try to be submitted. */
export interface Pass extends Disposable {
  deputy?: Pick<Deputy, 'signal' | 'kill'>;
  /** The try must not start. */
  isWithdrawn: boolean;
  isConfirmed: boolean;
  /** The job was killed before this try, which must not be submitted. */
  readonly isKilled: boolean;
  /** Home asks this just before the try starts. */
  confirm(): boolean;
}

export class JobGate {
  readonly #read: () => Steering;
  /** By job number, oldest first. */
  readonly #passes = new Map<number, Pass>();
  readonly #waiting = new Map<number, (pass: Pass) => void>();

  constructor(read: () => Steering) {
    this.#read = read;
  }

  /** Resolves when the limit allows the job. Lower numbers go first. @throws the reason of `stop` */
  async enter(seq: number, stop: AbortSignal): Promise<Pass> {
    stop.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<Pass>();
    const abort = () => (this.#waiting.delete(seq), reject(stop.reason));
    this.#waiting.set(seq, resolve);
    stop.addEventListener('abort', abort);
    this.update();
    return await promise.finally(() => stop.removeEventListener('abort', abort));
  }

  /** Reads the user's wishes again, and acts on them. */
  update(): void {
    const { limit, kills } = this.#read();
    for (const seq of kills) {
      const pass = this.#passes.get(seq);
      if (pass?.isConfirmed === true) pass.deputy?.kill();
      else if (pass !== undefined) this.#withdraw(seq, pass);
      if (this.#waiting.has(seq)) this.#admit(seq, true);
    }
    if (this.#passes.size > limit) this.#withdrawBeyond(limit);
    while (this.#passes.size < limit && this.#waiting.size > 0) this.#admit(Math.min(...this.#waiting.keys()));
  }

  #admit(seq: number, isKilled = false): void {
    const pass: Pass = {
      isKilled,
      isWithdrawn: false,
      isConfirmed: false,
      confirm: () => (this.update(), (pass.isConfirmed = !pass.isWithdrawn)),
      [Symbol.dispose]: () => {
        if (this.#passes.get(seq) === pass) this.#passes.delete(seq);
        if (this.#waiting.size > 0) this.update();
      },
    };
    if (!isKilled) this.#passes.set(seq, pass);
    this.#waiting.get(seq)?.(pass);
    this.#waiting.delete(seq);
  }

  #withdrawBeyond(limit: number): void {
    for (const [seq, pass] of [...this.#passes].toReversed())
      if (!pass.isConfirmed && this.#passes.size > limit) this.#withdraw(seq, pass);
  }

  /** A try that is not confirmed has certainly not run, so its deputy can be killed. */
  #withdraw(seq: number, pass: Pass): void {
    this.#passes.delete(seq);
    pass.isWithdrawn = true;
    pass.deputy?.signal('SIGKILL');
  }
}
