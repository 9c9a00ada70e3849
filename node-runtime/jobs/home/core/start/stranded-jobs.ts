// Takes a job with `--cores` out of the queue once no member is left for it, so that it fails with the reason.
import type { CpuSlot, SlotNeed } from '../home-deps.ts';
import type { Uses } from '../home-parts.ts';

type Deps = Uses<'clock' | 'members'>;

/** A member may be missing for a moment, such as during a restart of its agent. */
const PATIENCE_MS = 20_000;

interface Watched {
  readonly need: SlotNeed;
  readonly stranded: AbortController;
  hadMemberAtMs: number;
}

/**
 * Other jobs need no such watch, because they start without a slot after a while. A member that takes no guests at the
 * moment still counts here. The balancer gives up on it only once the user has no running job.
 */
export class StrandedJobs {
  readonly #home: Deps;
  readonly #watched = new Set<Watched>();

  constructor(home: Deps) {
    this.#home = home;
  }

  /** Returns the result of `awaitSlot`, or undefined as soon as no member is left for the job. */
  async watch(
    need: SlotNeed,
    withdrawn: AbortSignal,
    awaitSlot: (signal: AbortSignal) => Promise<CpuSlot | undefined>,
  ): Promise<CpuSlot | undefined> {
    if (need.cores === undefined) return await awaitSlot(withdrawn);
    const watched = { need, stranded: new AbortController(), hadMemberAtMs: this.#home.clock.now() };
    this.#watched.add(watched);
    try {
      return await awaitSlot(AbortSignal.any([withdrawn, watched.stranded.signal]));
    } catch (error) {
      if (withdrawn.aborted || !watched.stranded.signal.aborted) throw error;
      return undefined;
    } finally {
      this.#watched.delete(watched);
    }
  }

  check(): void {
    if (this.#watched.size === 0) return;
    const [now, members] = [this.#home.clock.now(), this.#home.members()];
    for (const watched of this.#watched)
      if (members.some((member) => watched.need.couldTake(member))) watched.hadMemberAtMs = now;
      else if (now - watched.hadMemberAtMs >= PATIENCE_MS) watched.stranded.abort();
  }
}
