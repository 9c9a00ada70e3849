// Collects the members that could host a job, with their current load, for placement and migration.
import { is32Bit, NO_CRIU_ON_32_BIT } from '../../common/model/cpu/architecture.ts';
import type { Candidate } from './core/start/placement.ts';
import { criuTrouble } from '../../common/model/member/criu-trouble.ts';
import { type Job, moveOf } from '../job/core/job.ts';
import { registerTrouble } from '../../common/model/cpu/cpu-compatibility.ts';
import type { MemberLoad } from '../../common/model/job/guest.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import { homeRoleBlocker } from '../../common/model/member/roles.ts';
import { isStarting, isUnderWay } from '../job/core/job-state.ts';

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
  /** The latest request for each member's load. */
  readonly #polls = new Map<string, { readonly atMs: number; readonly answer: Promise<Candidate | undefined> }>();

  constructor(deps: CandidatesDeps) {
    this.#deps = deps;
  }

  /** @param among selects the members to ask, so that a job for one member does not wait for all others */
  async get(among: (member: NodeView) => boolean = () => true): Promise<readonly Candidate[]> {
    const now = this.#deps.now();
    for (const [member, { atMs }] of this.#polls) if (now - atMs > CACHE_MS) this.#polls.delete(member);
    const members = this.#deps.members();
    const ownRole = members.find(({ self }) => self)?.role;
    const ask = async (member: NodeView) => {
      const candidate = await this.#cached(member, now);
      const closed = member.self ? undefined : homeRoleBlocker(ownRole, member.role);
      return candidate === undefined || closed === undefined ? candidate : { ...candidate, closed };
    };
    const answers = await Promise.all(members.filter((member) => member.state === 'alive' && among(member)).map(ask));
    const places = answers.filter((candidate) => candidate !== undefined);
    // The cached loads do not include jobs that are still starting on a member or migrating to it.
    const targetOf = (job: Job) => (isStarting(job) && job.state.name !== 'unplaced' ? job.host : moveOf(job)?.to);
    const targets = this.#deps.jobs().flatMap((job) => targetOf(job) ?? []);
    return places.map((candidate) => {
      const arriving = targets.filter((target) => target === candidate.overlay).length;
      return arriving === 0 ? candidate : { ...candidate, runnable: candidate.runnable + arriving };
    });
  }

  #cached(member: NodeView, atMs: number): Promise<Candidate | undefined> {
    const poll = this.#polls.get(member.overlay) ?? { atMs, answer: this.#poll(member) };
    this.#polls.set(member.overlay, poll);
    return poll.answer;
  }

  async #poll(member: NodeView): Promise<Candidate | undefined> {
    if (is32Bit(member) && !member.self) return this.#unasked(member);
    const load = await this.#deps.load(member).catch(() => undefined);
    const { overlay, name, self, cpuFlags, xsave } = member;
    const immobile = load?.immobile ?? criuTrouble(member) ?? registerTrouble(member);
    const pressed = load?.figures?.pressed === true;
    return load && { overlay, name, self, cpuFlags, xsave, ...load, immobile, pressed, closed: load.closed };
  }

  /**
   * A 32-bit member is not asked, because other jobs would then wait for the slowest PC. Its load is taken to be this
   * home's jobs on it, and it refuses a reservation itself if it is closed or full.
   */
  #unasked({ overlay, name, abi, cpuFlags, xsave, cpus, memoryMB }: NodeView): Candidate {
    const runnable = this.#deps.jobs().filter((job) => job.host === overlay && isUnderWay(job)).length;
    const load = { runnable, cpus, freeBytes: memoryMB * 2 ** 20, closed: undefined };
    return { overlay, name, self: false, abi, cpuFlags, xsave, ...load, immobile: NO_CRIU_ON_32_BIT };
  }
}
