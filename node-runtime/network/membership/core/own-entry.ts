// This member's own entry and incarnation number.
import type { Update } from '../../../common/model/member/gossip-message.ts';
import type { MemberEntry } from '../../../common/model/member/member.ts';
import { newerEntry } from './update.ts';

/** The fields of its entry that a member can change while it runs. */
export type SelfPatch = Partial<Omit<MemberEntry, 'id' | 'overlay' | 'incarnation' | 'version' | 'protocol'>>;

/** Only the member itself raises its incarnation, in order to refute what others report about it (SWIM §4.2). */
export class OwnEntry {
  #entry: MemberEntry;
  #left = false;

  constructor(entry: MemberEntry) {
    this.#entry = entry;
  }

  get entry(): MemberEntry {
    return this.#entry;
  }

  get left(): boolean {
    return this.#left;
  }

  /** Returns the update that announces this member. */
  update(): Update {
    const { id, incarnation } = this.#entry;
    return { id, state: this.#left ? 'left' : 'alive', incarnation, by: '', entry: this.#entry };
  }

  /** Applies the patch, and returns true if anything changed. */
  change(patch: SelfPatch): boolean {
    const next = { ...this.#entry, ...patch };
    if (JSON.stringify(next) === JSON.stringify(this.#entry)) return false;
    this.#entry = { ...next, version: this.#entry.version + 1 };
    return true;
  }

  leave(): void {
    this.#left = true;
  }

  rejoin(): void {
    this.#left = false;
    this.#entry = { ...this.#entry, incarnation: this.#entry.incarnation + 1 };
  }

  /**
   * Handles an update about this member. The incarnation is raised above any false claim: a suspicion, a death, or a
   * newer entry from before a restart of the agent, which kept the key but reset the counters.
   * @returns `raised` if the incarnation was raised, `stale` if the sender is only out of date, and otherwise undefined
   */
  refute(update: Update): 'raised' | 'stale' | undefined {
    if (this.#left) return undefined;
    const { incarnation } = this.#entry;
    const earlierLife = update.state === 'alive' && update.entry !== undefined && newerEntry(update.entry, this.#entry);
    const accused = update.state !== 'alive' && update.incarnation >= incarnation;
    if (!earlierLife && !accused) return update.incarnation < incarnation ? 'stale' : undefined;
    this.#entry = { ...this.#entry, incarnation: Math.max(update.incarnation, incarnation) + 1 };
    return 'raised';
  }
}
