// Lifeguard's local health multiplier (§IV.A).
import { Pace } from './pace.ts';

/**
 * Scores how well this member itself keeps up; 0 is healthy. Signs of a local fault raise the score: a probe with
 * neither ack nor nack, a refutation, or a late timer. Each answered probe lowers it. Probe timeouts are multiplied by
 * (score + 1), so a starved member suspects others less often.
 */
export class LocalHealth {
  readonly pace = new Pace();
  #score = 0;
  readonly #max: number;

  constructor(max: number) {
    this.#max = max;
  }

  get score(): number {
    return this.#score;
  }

  change(by: number): void {
    this.#score = Math.max(0, Math.min(this.#max, this.#score + by));
  }

  /** Multiplies a duration by (score + 1), or by the factor of the cluster's pace if that is larger. */
  scale(ms: number): number {
    return ms * Math.max(this.#score + 1, this.pace.factor);
  }
}
