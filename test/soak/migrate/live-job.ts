// Tracks where a soak job may be and which faults have hit it, so that its loss can be attributed to one.
import type { JobPlan } from './kinds.ts';
import type { MoveResult } from './move-result.ts';
import type { Harm } from './verdict.ts';

/** The soak test's view of one job, from its start to its verdict. */
export class LiveJob {
  readonly plan: JobPlan;
  pid: number | undefined;
  /** The job id that home assigned. */
  id = '';
  /** Its host, or undefined if home must be asked. */
  host: string | undefined;
  /** The target of the migration in progress. */
  target: string | undefined;
  hasCheckpoint = false;
  /**
   * It has written nothing since the last look, and is left alone until it does. A connection that has lost packets waits
   * for a retransmission, and moves without a break could swallow every one.
   */
  isStalled = false;
  /** The job's history, which is printed if it fails. */
  readonly story: string[] = [];
  /** The faults that may still end the job, each with the number of migrations that had been requested by then. */
  readonly #killedHosts = new Map<string, number>();
  #criuKilledAt: number | undefined;
  #requests = 0;
  #powerCuts = 0;
  #isHomeKilled = false;

  constructor(plan: JobPlan) {
    this.plan = plan;
  }

  get harm(): Harm {
    return {
      killedHosts: [...this.#killedHosts.keys()],
      powerCuts: this.#powerCuts,
      isCriuKilled: this.#criuKilledAt !== undefined,
      isHomeKilled: this.#isHomeKilled,
    };
  }

  beginMove(target: string): void {
    this.target = target;
    this.#requests++;
  }

  /** A successful migration proves that the job has survived the faults from before its request. */
  endMove(result: MoveResult): void {
    this.target = undefined;
    this.host = result.kind === 'done' ? result.to : undefined;
    if (result.kind !== 'done') return;
    for (const [host, requests] of this.#killedHosts) if (requests < this.#requests) this.#killedHosts.delete(host);
    if (this.#criuKilledAt !== this.#requests) this.#criuKilledAt = undefined;
  }

  mayBeOn(member: string): boolean {
    return this.host === undefined || this.host === member || this.target === member;
  }

  hostLosesPower(member: string): void {
    this.#killedHosts.set(member, this.#requests);
    this.#powerCuts++;
    if (this.target === undefined) this.host = undefined;
  }

  homeLosesPower(): void {
    this.#isHomeKilled = true;
  }

  losesDumpingCriu(): void {
    this.#criuKilledAt = this.#requests;
  }
}
