// Models the CPUs of a simulated member.
import { type CoreLayout, STANDARD_SPEED } from '../../../common/model/cpu/speed.ts';
import { type Cpus, meanSpeed } from '../core/load/cpu-tiers.ts';
import type { SimJob } from './sim-job.ts';

/**
 * CPUs that are shared evenly: all jobs run at the mean speed of the busy CPUs, or slower if demand does not fit. A
 * job's progress is the increase of one shared counter (`service`) since it arrived, so time can advance without
 * updating every job.
 */
export class SimCpu {
  readonly jobs: SimJob[] = [];
  readonly #cpus: Cpus;
  readonly #factor: number;
  /** The total demand; 100 is one CPU-bound job. */
  work = 0;
  memoryMB = 0;
  /** The reference CPU seconds that a job would have received if it had been here all the time. */
  #service = 0;
  #at = 0;
  #clockShare = 1;
  /** The value of `service` when each job arrived. */
  readonly #since: number[] = [];

  constructor(cpus: number, speed: number, layout?: CoreLayout) {
    this.#cpus = { cpus, layout };
    this.#factor = speed / STANDARD_SPEED;
  }

  /** The progress of each job in reference seconds per second. */
  get rate(): number {
    const speed = this.#factor * this.#clockShare * meanSpeed(this.#cpus, this.work / 100);
    return speed * Math.min(1, (100 * this.#cpus.cpus) / Math.max(1e-9, this.work));
  }

  /** The share of the full clock rate at which the CPUs run. */
  get clockShare(): number {
    return this.#clockShare;
  }

  setClockShare(share: number, now: number): void {
    this.#advance(now);
    this.#clockShare = share;
  }

  add(job: SimJob, now: number): void {
    this.#advance(now);
    job.place = this.jobs.push(job) - 1;
    this.#since.push(this.#service);
    this.work += job.weight;
    this.memoryMB += job.memoryMB;
  }

  remove(job: SimJob, now: number): void {
    this.#settle(job, now);
    const last = this.jobs.pop() as SimJob;
    const since = this.#since.pop() as number;
    if (last !== job) {
      this.jobs[job.place] = last;
      this.#since[job.place] = since;
      last.place = job.place;
    }
    job.place = -1;
    this.work = this.jobs.length === 0 ? 0 : this.work - job.weight;
    this.memoryMB -= job.memoryMB;
  }

  /** Returns the job that ends next and the time until then, or undefined if no job ever ends. */
  nextEnd(now: number): { readonly job: SimJob; readonly ms: number } | undefined {
    this.#advance(now);
    let next: SimJob | undefined;
    let soonest = Number.POSITIVE_INFINITY;
    for (const job of this.jobs) {
      const left = job.leftS - (this.#service - (this.#since[job.place] as number));
      if (left < soonest) [next, soonest] = [job, left];
    }
    return next && { job: next, ms: (1000 * Math.max(0, soonest)) / this.rate };
  }

  /** Subtracts the job's progress so far from its remaining time. */
  #settle(job: SimJob, now: number): void {
    this.#advance(now);
    job.leftS -= this.#service - (this.#since[job.place] as number);
    this.#since[job.place] = this.#service;
  }

  #advance(now: number): void {
    if (this.jobs.length > 0) this.#service += ((now - this.#at) / 1000) * this.rate;
    this.#at = now;
  }
}
