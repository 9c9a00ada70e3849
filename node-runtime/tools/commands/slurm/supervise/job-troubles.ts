// Holds back the Slurm jobs that have met a trouble that can pass, and stores the reason for squeue.
import { type Clock, sleep } from '../../../../common/base/clock.ts';
import { SpaceShortage } from '../../../client/store/space-shortage.ts';
import type { Store } from '../../../client/store/store.ts';
import type { OpenMembers } from '../../sweeps/member-needs.ts';
import { WaitLimit } from '../../sweeps/wait-limit.ts';
import type { Job } from '../tasks.ts';

const RETRY_DELAY_MS = 5000;
/** A reason is shown for this long after the job was submitted again, which usually brings the same one. */
const SHOWN_MS = 2000;

interface Deps {
  readonly store: Store;
  readonly clock: Clock;
  readonly members: Pick<OpenMembers, 'canTake'>;
  /** Called when a job may be submitted again. */
  onDue(): void;
}

/** The tasks of an array wait together. They have no deputies meanwhile, so they take no other job's place. */
export class JobTroubles {
  readonly #deps: Deps;
  /** By job number. */
  readonly #limits = new Map<number, WaitLimit>();
  readonly #held = new Set<number>();
  readonly #shortages = new Map<number, SpaceShortage>();
  readonly #heldForSpace = new Set<number>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  holds({ number }: Job): boolean {
    return this.#held.has(number);
  }

  /** Returns false if the job has waited long enough, and must fail. */
  hold(job: Job, reason: string): boolean {
    const limit = this.#limits.get(job.number) ?? new WaitLimit(this.#deps.clock);
    this.#limits.set(job.number, limit);
    if (!limit.allowsMore()) return false;
    if (!this.holds(job)) void this.#wait(job, reason, limit);
    return true;
  }

  /** Holds a job until the nearly full directory has more space. Returns false if it has waited long enough. */
  holdForSpace(job: Job, directory: string): boolean {
    const shortage = this.#shortages.get(job.number) ?? new SpaceShortage(this.#deps.clock);
    this.#shortages.set(job.number, shortage);
    // The tasks of an array fail together, which is one trial.
    if (!this.#heldForSpace.has(job.number)) shortage.failedIn(directory);
    if (!this.hold(job, shortage.reason() ?? `the disk of ${directory} was full`)) return false;
    this.#heldForSpace.add(job.number);
    return true;
  }

  /** A task has run, so a later trouble gets the whole time again. That does not end another task's wait for space. */
  passed({ number }: Job): void {
    if (this.#heldForSpace.has(number)) return;
    this.#limits.delete(number);
    this.#shortages.delete(number);
  }

  /** Forgets the jobs that have ended or were cancelled. */
  keepOnly(open: readonly Job[]): void {
    const numbers = new Set(open.map(({ number }) => number));
    for (const byNumber of [this.#limits, this.#shortages])
      for (const number of byNumber.keys()) if (!numbers.has(number)) byNumber.delete(number);
  }

  async #hasChance({ number, definition }: Job): Promise<boolean> {
    if (this.#heldForSpace.has(number)) return this.#shortages.get(number)?.reason() === undefined;
    return await this.#deps.members.canTake(definition.runOptions);
  }

  async #wait(job: Job, reason: string, limit: WaitLimit): Promise<void> {
    const { number } = job;
    const { clock, onDue } = this.#deps;
    this.#held.add(number);
    this.#write(
      'INSERT INTO waits VALUES (?1, ?2) ON CONFLICT DO UPDATE SET reason = ?2 WHERE reason != ?2',
      number,
      reason,
    );
    do await sleep(clock, RETRY_DELAY_MS);
    while (this.#limits.has(number) && limit.allowsMore() && !(await this.#hasChance(job)));
    this.#heldForSpace.delete(number);
    this.#held.delete(number);
    onDue();
    await sleep(clock, SHOWN_MS);
    if (!this.#held.has(number)) this.#write('DELETE FROM waits WHERE number = ?', number);
  }

  #write(sql: string, ...values: (string | number)[]): void {
    try {
      this.#deps.store.run(sql, ...values);
    } catch {
      // The store's disk is full, which squeue finds out by itself.
    }
  }
}
