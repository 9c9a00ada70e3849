import type { Candidate } from './core/placement.ts';
import { criuTrouble } from '../model/criu-trouble.ts';
import type { Job } from '../job/core/job.ts';
import { registerTrouble } from '../model/cpu-compatibility.ts';
import type { MemberLoad } from '../model/guest.ts';
import type { NodeView } from '../model/member.ts';

/** What the list of places is made from. */
export interface CandidatesDeps {
  members(): readonly NodeView[];
  load(member: NodeView): Promise<MemberLoad>;
  jobs(): readonly Job[];
  now(): number;
}

/** An answer counts so long: starts in a row do not ask for each. */
const FRESH_MS = 1000;

/** Where jobs could be: every living member with its load, those that do not answer left out. */
export class Candidates {
  readonly #deps: CandidatesDeps;
  #known: Promise<{ readonly at: number; readonly places: readonly Candidate[] }> | undefined;
  #asked = 0;

  constructor(deps: CandidatesDeps) {
    this.#deps = deps;
  }

  async get(): Promise<readonly Candidate[]> {
    if (this.#known === undefined || this.#deps.now() - this.#asked > FRESH_MS) {
      this.#asked = this.#deps.now();
      this.#known = this.#ask();
    }
    const { places } = await this.#known;
    // What was placed since then, or is on its way there, is not in the answers yet.
    const goals = this.#deps
      .jobs()
      .flatMap(({ state, host, generation, move }) => [
        ...(state === 'starting' && generation > 0 ? [host] : []),
        ...(move === undefined ? [] : [move.to]),
      ]);
    return places.map((place) => {
      const coming = goals.filter((goal) => goal === place.overlay).length;
      return coming === 0 ? place : { ...place, runnable: place.runnable + coming };
    });
  }

  async #ask() {
    const living = this.#deps.members().filter(({ state }) => state === 'alive');
    const answers = await Promise.all(
      living.map(async (member): Promise<Candidate | undefined> => {
        const load = await this.#deps.load(member).catch(() => undefined);
        const { overlay, name, self, cpuFlags, xsave } = member;
        const immobile = load?.immobile ?? criuTrouble(member) ?? registerTrouble(member);
        const pressed = load?.figures?.pressed === true;
        return load && { overlay, name, self, cpuFlags, xsave, ...load, immobile, pressed, closed: load.closed };
      }),
    );
    return { at: this.#asked, places: answers.filter((place) => place !== undefined) };
  }
}
