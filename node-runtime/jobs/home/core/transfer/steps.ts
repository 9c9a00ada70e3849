// Times the steps of a migration for its report.
import type { Clock } from '../../../../common/base/clock.ts';
import type { MoveStep } from '../../../../common/model/job/job.ts';

export class Steps {
  readonly done: MoveStep[] = [];
  /** The step that began last. */
  current = 'begin';
  readonly #clock: Clock;
  readonly #begins = new Map<string, number>();
  readonly #ends = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The milliseconds from the start of one step to the end of another. */
  between(first: string, last: string): number {
    return (this.#ends.get(last) ?? 0) - (this.#begins.get(first) ?? 0);
  }

  /** Measures a step that has just been started. */
  async time<T>(name: string, step: Promise<T>): Promise<T> {
    const start = this.#clock.now();
    this.current = name;
    this.#begins.set(name, start);
    const value = await step;
    const end = this.#clock.now();
    this.#ends.set(name, end);
    this.done.push({ name, ms: end - start });
    return value;
  }
}
