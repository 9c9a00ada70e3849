// The jobs of one home that wait for a slot: their order, and how long each user has gone without a start.
import type { Cores } from '../../../../common/model/job/job-spec.ts';
import type { Handle } from '../../../../common/model/member/load-message.ts';
import { Turns } from '../../../../common/model/job/turns.ts';

/** A slot on `member`, which holds reservation `seq` for the job. */
export interface Slot {
  readonly member: Handle;
  readonly seq: number;
}

/** A job that has no host yet. */
export interface WaitingJob {
  readonly user: string;
  /** Her batches take turns. Her jobs without one count as one batch. */
  readonly batch?: string | undefined;
  /** This and `cpuPercent`, its expected CPU demand, can change while it waits. */
  readonly memoryMB: number;
  readonly cpuPercent?: number | undefined;
  /** The CPUs that it reserves. `mayBeOn` is false for a member that has fewer. */
  readonly cores?: Cores | undefined;
  mayBeOn(member: Handle): boolean;
  /** Returns the number of this user's jobs at this home, whether they run or wait for a slot. */
  userJobs(): number;
  /** Called once if no slot is free for the job. */
  onWait(): void;
  /** Called once when the job leaves the queue. Without a slot it must be placed wherever it is slowed down least. */
  start(slot: Slot | undefined): void;
}

interface UserQueue {
  readonly jobs: Turns<WaitingJob>;
  /** When the user's last job left the queue, or else when her first one entered it. */
  sinceMs: number;
  /** The number of her jobs that started without a slot since her queue was last empty. */
  overdue: number;
  /** When she was last seen with a running job. */
  busyAtMs: number;
}

/** One queue per user. The user with the fewest running jobs goes first, and among equals the oldest job. */
export class WaitingJobs {
  readonly #users = new Map<string, UserQueue>();
  readonly #added = new WeakMap<WaitingJob, { readonly atMs: number; readonly arrival: number }>();
  #arrivals = 0;

  get isEmpty(): boolean {
    return this.#users.size === 0;
  }

  get size(): number {
    return [...this.#users.values()].reduce((sum, { jobs }) => sum + jobs.size, 0);
  }

  add(job: WaitingJob, now: number): void {
    const queue = this.#users.get(job.user) ?? { jobs: new Turns(), sinceMs: now, overdue: 0, busyAtMs: -Infinity };
    // The batch that fills her empty queue is usually the one whose jobs have taken the CPUs.
    queue.jobs.add(job, job.batch ?? '', queue.jobs.size === 0 && job.userJobs() > 1);
    this.#users.set(job.user, queue);
    this.#added.set(job, { atMs: now, arrival: this.#arrivals++ });
  }

  waitedMs(job: WaitingJob, now: number): number {
    return now - (this.#added.get(job)?.atMs ?? now);
  }

  remove(job: WaitingJob): void {
    const queue = this.#users.get(job.user);
    queue?.jobs.delete(job);
    if (queue?.jobs.size === 0) this.#users.delete(job.user);
  }

  /** Removes a job and starts it. */
  start(job: WaitingJob, slot: Slot | undefined, now: number): void {
    const queue = this.#users.get(job.user);
    if (queue === undefined) return;
    queue.sinceMs = now;
    if (slot === undefined && runningOf(queue) > 0) queue.overdue++;
    queue.jobs.take(job);
    this.remove(job);
    job.start(slot);
  }

  hasRunning(user: string): boolean {
    const queue = this.#users.get(user);
    return queue !== undefined && runningOf(queue) > 0;
  }

  has(job: WaitingJob): boolean {
    return this.#users.get(job.user)?.jobs.has(job) === true;
  }

  /** Returns up to `count` jobs that are `wanted`, in the order in which they get slots. It looks no further. */
  first(count: number, wanted: (job: WaitingJob) => boolean): WaitingJob[] {
    const found: { job: WaitingJob; arrival: number; turn: number }[] = [];
    for (const queue of this.#users.values()) {
      const end = found.length + count;
      let turn = runningOf(queue);
      for (const job of queue.jobs) {
        if (found.length >= end) break;
        if (wanted(job)) found.push({ job, arrival: this.#added.get(job)?.arrival ?? 0, turn });
        turn++;
      }
    }
    if (this.#users.size > 1) found.sort((a, b) => a.turn - b.turn || a.arrival - b.arrival);
    return found.slice(0, count).map(({ job }) => job);
  }

  /**
   * Returns at most one job per user that must start without a slot. A user who has no running job waits `idleMs`. Any
   * other gets one more job after `stallMs` without a start, because her running jobs may be spinning until it runs.
   * That time doubles with each such job, or a batch of long jobs would end up running all at once.
   * @param mayStart selects the job
   */
  overdue(
    now: number,
    { stallMs, idleMs }: Record<'stallMs' | 'idleMs', number>,
    mayStart: (job: WaitingJob, user: Record<'isIdle' | 'isStalled', boolean>) => boolean,
  ): WaitingJob[] {
    return [...this.#users.values()].flatMap((queue) => {
      const isIdle = runningOf(queue) === 0;
      if (!isIdle) queue.busyAtMs = now;
      const isStalled = now - queue.sinceMs >= stallMs * 2 ** (isIdle ? 0 : queue.overdue);
      if (isIdle ? now - queue.busyAtMs < idleMs : !isStalled) return [];
      return Iterator.from(queue.jobs).find((job) => mayStart(job, { isIdle, isStalled })) ?? [];
    });
  }
}

function runningOf({ jobs }: UserQueue): number {
  const [first] = jobs;
  return Math.max(0, (first?.userJobs() ?? 0) - jobs.size);
}
