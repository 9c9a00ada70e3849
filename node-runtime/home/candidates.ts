// Collects the members that could host a job, with their current load, for placement and migration.
import type { Candidate } from './core/placement.ts';
import { criuTrouble } from '../model/criu-trouble.ts';
import type { Job } from '../job/core/job.ts';
import { registerTrouble } from '../model/cpu-compatibility.ts';
import type { MemberLoad } from '../model/guest.ts';
import type { NodeView } from '../model/member.ts';

export interface CandidatesDeps {
  members(): readonly NodeView[];
  load(member: NodeView): Promise<MemberLoad>;
  jobs(): readonly Job[];
  now(): number;
}

/** Load reports are cached for this long, so that a burst of starts queries each member only once. */
const CACHE_MS = 1000;

/** Lists every alive member with its load. Members that do not answer are left out. */
export class Candidates {
  readonly #deps: CandidatesDeps;
  #cached: Promise<{ readonly at: number; readonly places: readonly Candidate[] }> | undefined;
  #polledAt = 0;

  constructor(deps: CandidatesDeps) {
    this.#deps = deps;
  }

  async get(): Promise<readonly Candidate[]> {
    if (this.#cached === undefined || this.#deps.now() - this.#polledAt > CACHE_MS) {
      this.#polledAt = this.#deps.now();
      this.#cached = this.#poll();
    }
    const { places } = await this.#cached;
    // The cached loads do not include jobs that are still starting on a member or migrating to it.
    const targets = this.#deps
      .jobs()
      .flatMap(({ state, host, generation, move }) => [
        ...(state === 'starting' && generation > 0 ? [host] : []),
        ...(move === undefined ? [] : [move.to]),
      ]);
    return places.map((candidate) => {
      const arriving = targets.filter((target) => target === candidate.overlay).length;
      return arriving === 0 ? candidate : { ...candidate, runnable: candidate.runnable + arriving };
    });
  }

  async #poll() {
    const alive = this.#deps.members().filter(({ state }) => state === 'alive');
    const answers = await Promise.all(
      alive.map(async (member): Promise<Candidate | undefined> => {
        const load = await this.#deps.load(member).catch(() => undefined);
        const { overlay, name, self, cpuFlags, xsave } = member;
        const immobile = load?.immobile ?? criuTrouble(member) ?? registerTrouble(member);
        const pressed = load?.figures?.pressed === true;
        return load && { overlay, name, self, cpuFlags, xsave, ...load, immobile, pressed, closed: load.closed };
      }),
    );
    return { at: this.#polledAt, places: answers.filter((candidate) => candidate !== undefined) };
  }
}
