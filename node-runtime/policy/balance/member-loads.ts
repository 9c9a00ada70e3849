// Provides the load of all members for display, from gossip or by asking them directly.
import type { Clock } from '../../common/base/clock.ts';
import { nodeLoad } from './core/load/node-load.ts';
import { BALANCE } from './core/settings.ts';
import type { LoadFigures, NodeLoad } from '../../common/model/member/load-figures.ts';
import { type NodeView, isLiving } from '../../common/model/member/member.ts';

export interface MemberLoadsDeps {
  /** Returns the load that gossip reported for an overlay address, or undefined if no recent entry is known. */
  known(member: string): NodeLoad | undefined;
  /** Asks the member directly. Resolves to undefined if it runs no balancer. */
  ask(member: string): Promise<LoadFigures | undefined>;
  readonly clock: Clock;
}

/** The maximum number of members asked per listing. The others are asked for the next one. */
const MAX_ASKED = 64;
/** How long a listing waits for replies. Later replies are kept for the next one. */
const MAX_WAIT_MS = 1000;

/** The reply of a member. `figures` is undefined if the request failed. */
interface LoadReply {
  readonly atMs: number;
  readonly figures: LoadFigures | undefined;
}

/** Gossip covers all members of a small cluster but only a sample of a large one. The rest is asked on demand. */
export class MemberLoads {
  readonly #deps: MemberLoadsDeps;
  readonly #answers = new Map<string, LoadReply>();
  readonly #asking = new Map<string, Promise<void>>();

  constructor(deps: MemberLoadsDeps) {
    this.#deps = deps;
  }

  /** Returns the members with their load, where it is known. */
  views(nodes: readonly NodeView[]): NodeView[] {
    return nodes.map((node) => (isLiving(node) ? { ...node, ...this.#loadOf(node.overlay) } : node));
  }

  /** Asks one member, or those whose load is unknown. Resolves when all have replied, or after a second. */
  async ask(nodes: readonly NodeView[], member?: string): Promise<void> {
    this.#forgetOld();
    const living = nodes.filter(isLiving).map(({ overlay }) => overlay);
    const asked =
      member === undefined
        ? living
            .filter((address) => !this.#answers.has(address) && this.#deps.known(address) === undefined)
            .slice(0, MAX_ASKED)
        : living.filter((address) => address === member);
    if (asked.length === 0) return;
    const all = Promise.all(asked.map((address) => this.#ask(address)));
    const late = Promise.withResolvers<void>();
    using _timer = this.#deps.clock.after(MAX_WAIT_MS, () => late.resolve());
    await Promise.race([all, late.promise]);
  }

  #ask(member: string): Promise<void> {
    const pending = this.#asking.get(member);
    if (pending !== undefined) return pending;
    const asking = this.#deps
      .ask(member)
      .catch(() => undefined)
      .then((figures) => {
        this.#answers.set(member, { atMs: this.#deps.clock.now(), figures });
        this.#asking.delete(member);
      });
    this.#asking.set(member, asking);
    return asking;
  }

  /** Merges gossip and the last reply. The newer one wins, and fields that only a reply has are kept. */
  #loadOf(member: string): Partial<NodeLoad> {
    const known = this.#deps.known(member);
    const answer = this.#answers.get(member);
    const ageMs = answer === undefined ? Number.POSITIVE_INFINITY : this.#deps.clock.now() - answer.atMs;
    if (answer?.figures === undefined || ageMs > BALANCE.maxAgeMs) return known ?? {};
    const answered = nodeLoad(answer.figures, ageMs);
    return known !== undefined && known.loadAgeMs <= ageMs ? { ...answered, ...known } : { ...known, ...answered };
  }

  #forgetOld(): void {
    const now = this.#deps.clock.now();
    for (const [member, { atMs }] of this.#answers) if (now - atMs > BALANCE.maxAgeMs) this.#answers.delete(member);
  }
}
