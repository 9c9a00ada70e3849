// Tracks how long each member has left this home without an answer, and detects members that have rebooted or left.
import type { Clock } from '../../../../common/base/clock.ts';
import type { NodeView } from '../../../../common/model/member/member.ts';

/** `there` means only that the member is not known to have rebooted or left. It may still be silent. */
export type MemberStatus = 'there' | 'rebooted' | 'left';

/** A member as it was last seen. A reboot changes its overlay address, so MAC addresses identify the machine. */
export interface SeenMember {
  readonly macs: readonly string[];
  readonly booted: number;
  readonly name: string;
  readonly left: boolean;
}

/** Stores members by overlay address, so that a restarted agent can recognise a machine that has rebooted since. */
export interface MemberMemory {
  load(): ReadonlyMap<string, SeenMember>;
  save(members: ReadonlyMap<string, SeenMember>): void;
}

const MAX_REMEMBERED = 4096;
/** A member that has been silent for longer is not expected to answer the next request in time. */
const SILENT_MS = 5000;
const RETURN_MS = 30_000;

export class HostLiveness {
  readonly #clock: Clock;
  /** The time of the first poll of each member since its last answer. */
  readonly #asked = new Map<string, number>();
  readonly #heardLate = new Map<string, number>();
  readonly #memory: MemberMemory;
  readonly #current: () => readonly NodeView[];
  readonly #seen: Map<string, SeenMember>;
  #aliveSince = new Map<string, number>();
  #members: readonly NodeView[] = [];
  /** Whether another agent has run on this member since it booted. */
  readonly hasEarlierAgent: boolean;

  /** @param current lists the members now, including those that have joined since the last {@link see} */
  constructor(clock: Clock, memory: MemberMemory, current: () => readonly NodeView[] = () => []) {
    this.#current = current;
    this.#clock = clock;
    this.#memory = memory;
    this.#seen = new Map(memory.load());
    this.hasEarlierAgent = this.#seen.size > 0;
  }

  asked(member: string): void {
    if (!this.#asked.has(member)) this.#asked.set(member, this.#clock.now());
  }

  /** Ends the silence of all other members, because home no longer waits for them. */
  pollsOnly(members: ReadonlySet<string>): void {
    for (const member of this.#asked.keys()) if (!members.has(member)) this.#asked.delete(member);
  }

  /** Leaves this time out of every silence, because home could not read answers in it. */
  stalled(ms: number): void {
    const now = this.#clock.now();
    for (const times of [this.#asked, this.#heardLate])
      for (const [member, time] of times) times.set(member, Math.min(time + ms, now));
  }

  heard(member: string): void {
    this.#asked.delete(member);
    this.#heardLate.delete(member);
  }

  /** Records an answer that came too late for ordinary requests. It counts only for {@link unresponsiveMs}. */
  heardLate(member: string): void {
    this.#heardLate.set(member, this.#clock.now());
  }

  /** Like {@link silentMs}, but a late answer restarts the count. */
  unresponsiveMs(member: string): number {
    const late = this.#heardLate.get(member) ?? Number.NEGATIVE_INFINITY;
    return Math.min(this.silentMs(member), this.#clock.now() - late);
  }

  /** How long home has waited for a timely answer. A member that home does not poll is not silent. */
  silentMs(member: string): number {
    const since = this.#asked.get(member);
    return since === undefined ? 0 : this.#clock.now() - since;
  }

  answers(member: string): boolean {
    return this.silentMs(member) <= SILENT_MS;
  }

  /** Gossip can list a member as alive again well before it answers a poll. */
  hasJustReturned(member: string): boolean {
    const isAlive = this.#current().some(({ overlay, state }) => overlay === member && state === 'alive');
    const now = this.#clock.now();
    return isAlive && now - (this.#aliveSince.get(member) ?? now) < RETURN_MS;
  }

  /** Takes the current member list, and saves any changes. */
  see(members: readonly NodeView[]): void {
    if (members === this.#members) return;
    this.#members = members;
    const alive = members.flatMap(({ state, overlay }) => (state === 'alive' ? overlay : []));
    this.#aliveSince = new Map(alive.map((member) => [member, this.#aliveSince.get(member) ?? this.#clock.now()]));
    const changed = members.filter(
      (member) => (member.state === 'alive' || member.state === 'left') && this.#isNew(member),
    );
    if (changed.length === 0) return;
    for (const { overlay, macs, booted, name, state } of changed) {
      // Reinsert the entry at the end, because the oldest entries are evicted first.
      this.#seen.delete(overlay);
      this.#seen.set(overlay, { macs, booted, name, left: state === 'left' });
    }
    for (const overlay of [...this.#seen.keys()].slice(0, -MAX_REMEMBERED)) this.#seen.delete(overlay);
    this.#memory.save(this.#seen);
  }

  members(): readonly NodeView[] {
    return this.#members;
  }

  name(member: string): string {
    return (this.#seen.get(member) ?? this.#current().find(({ overlay }) => overlay === member))?.name ?? member;
  }

  statusOf(member: string): MemberStatus {
    const listed = this.#members.find(({ overlay }) => overlay === member);
    if (listed?.state === 'alive') return 'there';
    const known = this.#seen.get(member);
    if (listed?.state === 'left' || (listed === undefined && known?.left === true)) return 'left';
    const successor = this.#members.some(
      (other) =>
        other.overlay !== member &&
        other.state === 'alive' &&
        known !== undefined &&
        other.booted > known.booted &&
        other.macs.some((mac) => known.macs.includes(mac)),
    );
    return successor ? 'rebooted' : 'there';
  }

  #isNew({ overlay, macs, booted, name, state }: NodeView): boolean {
    const known = this.#seen.get(overlay);
    const same = known?.booted === booted && known.name === name && known.left === (state === 'left');
    return !same || known.macs.join() !== macs.join();
  }
}
