// Measures how long the balancer leaves a member idle while another one is overloaded.

/** The CPU-bound jobs on one member. */
export interface Busy {
  readonly cpus: number;
  /** Jobs that run there, and jobs that are migrating away from there. */
  readonly running: number;
  readonly leaving: number;
}

/** Tracks the periods in which a member has no job while another has two per CPU. */
export class IdleWatch {
  readonly #since = new Map<string, number>();
  /** The longest such period. It is a lower bound, because it runs from one sample to another. */
  longest: { readonly member: string; readonly seconds: number } = { member: '', seconds: 0 };

  /** Records a sample taken at `at` seconds. */
  record(at: number, members: ReadonlyMap<string, Busy>): void {
    const isCrowded = [...members.values()].some(({ cpus, running }) => running >= 2 * cpus);
    for (const [member, { running, leaving }] of members) {
      if (!isCrowded || running + leaving > 0) {
        this.#since.delete(member);
        continue;
      }
      const since = this.#since.get(member) ?? at;
      this.#since.set(member, since);
      if (at - since > this.longest.seconds) this.longest = { member, seconds: at - since };
    }
  }
}
