// Tracks the capacity that other members have reserved for this member's jobs.
import type { Handle } from '../../../common/model/member/load-message.ts';
import type { CpuDemand } from './load/slowness.ts';
import { lastSlowness } from './load/slowness.ts';

/** A reservation on another member. */
export interface Grant {
  readonly member: Handle;
  readonly seq: number;
  jobs: number;
  /** The maximum CPU use and memory of each job. */
  readonly weight: number;
  readonly memoryMB: number;
  readonly until: number;
  /** The member takes no guests, so the grant is valid only for jobs whose home it is. */
  readonly ownOnly: boolean;
  /** The CPU demand that the member reported, without the granted jobs. */
  there: CpuDemand;
}

/** Unused grants, ordered by how little a job would be slowed down. Members that take no guests come last. */
export class Grants {
  #list: Grant[] = [];

  get jobs(): number {
    return this.#list.reduce((sum, grant) => sum + grant.jobs, 0);
  }

  add(grant: Grant): void {
    this.#list.push(grant);
    this.#list.sort((a, b) => Number(a.ownOnly) - Number(b.ownOnly) || slownessAfter(a) - slownessAfter(b));
  }

  /** Returns the grants that are neither used up nor expired, best first. */
  usable(now: number): readonly Grant[] {
    this.#list = this.#list.filter((grant) => grant.jobs > 0 && grant.until > now);
    return this.#list;
  }

  /** Uses the grant for one job and adds that job to the member's demand. */
  use(grant: Grant, weight: number): void {
    grant.jobs--;
    grant.there = { ...grant.there, work: grant.there.work + weight };
  }

  some(test: (grant: Grant) => boolean): boolean {
    return this.#list.some((grant) => grant.jobs > 0 && test(grant));
  }

  /** Removes the matching grants and returns those that still have capacity. */
  take(which: (grant: Grant) => boolean): readonly Grant[] {
    const taken = this.#list.filter(which);
    this.#list = this.#list.filter((grant) => !taken.includes(grant));
    return taken.filter(({ jobs }) => jobs > 0);
  }

  forget(member: Handle): void {
    this.#list = this.#list.filter((grant) => grant.member !== member);
  }
}

function slownessAfter({ there, weight }: Grant): number {
  return lastSlowness(there, weight);
}
