// Assigns each member the small integer handle by which the balancer refers to it.
import { architectureObstacle, is32Bit, type ProgramNeeds } from '../../common/model/cpu/architecture.ts';
import { criuTrouble } from '../../common/model/member/criu-trouble.ts';
import { registerTrouble } from '../../common/model/cpu/cpu-compatibility.ts';
import { cpuKind } from '../../common/model/cpu/cpu-rules.ts';
import { sameCpuObstacle } from '../../common/model/cpu/same-cpu.ts';
import type { Handle } from '../../common/model/member/load-message.ts';
import { hasSlowLink, type NodeView, isLiving } from '../../common/model/member/member.ts';
import { homeRoleBlocker } from '../../common/model/member/roles.ts';
import { overlayBits } from '../../common/model/net/overlay-address.ts';
import type { HandleBook } from './wire/datagram.ts';

/** All stations share the air, and a packet between two of them crosses it twice. */
const WIFI_MBIT = 50;
/** What a migration makes of a link's nominal speed, with the repeats of a pre-copy. */
const MBS_PER_MBIT = 1 / 20;

interface Known {
  readonly handle: Handle;
  readonly overlay: string;
  readonly bits: bigint;
  /** Undefined if the member is not alive. */
  view: NodeView | undefined;
}

/** The live members, indexed by handle, by overlay address and by the bits that identify them in datagrams. */
export class MemberBook implements HandleBook {
  readonly #byOverlay = new Map<string, Known>();
  readonly #byHandle = new Map<Handle, Known>();
  readonly #byBits = new Map<bigint, Known>();
  #others: readonly Known[] = [];
  #views: readonly NodeView[] | undefined;
  #next = 0;
  readonly self: Handle;
  /** The 32-bit members, which may include this one. */
  with32Bit: ReadonlySet<Handle> = new Set();

  /** @param self the overlay address of this member */
  constructor(self: string) {
    this.self = this.#register(self).handle;
  }

  /** Applies the current member list, and returns the members that have died or left since the last one. */
  update(views: readonly NodeView[]): readonly Handle[] {
    if (views === this.#views) return [];
    this.#views = views;
    const living = views.filter(isLiving);
    const byOverlay = new Map(living.map((view) => [view.overlay, view]));
    const gone = [...this.#byHandle.values()].filter(
      ({ overlay, view }) => view !== undefined && !byOverlay.has(overlay),
    );
    for (const [overlay, view] of byOverlay) this.#register(overlay).view = view;
    for (const known of gone) this.#forget(known);
    this.#others = [...this.#byHandle.values()].filter(
      ({ view, handle }) => view?.state === 'alive' && handle !== this.self,
    );
    const small = living.filter((view) => is32Bit(view) && view.state === 'alive');
    this.with32Bit = new Set(small.map(({ overlay }) => this.#register(overlay).handle));
    return gone.map(({ handle }) => handle);
  }

  /** The number of live members, including this one. */
  get count(): number {
    return this.#others.length + 1;
  }

  /** Returns a random other member that is alive and not suspect. */
  random(random: () => number): Handle | undefined {
    return this.#others[Math.floor(random() * this.#others.length)]?.handle;
  }

  /** Returns whether the predicate holds for any other member that is alive and not suspect. */
  anyOther(predicate: (member: Handle) => boolean): boolean {
    return this.#others.some(({ handle }) => predicate(handle));
  }

  idOf(member: Handle): bigint {
    return this.#byHandle.get(member)?.bits ?? 0n;
  }

  handleOf(id: bigint): Handle | undefined {
    return this.#byBits.get(id)?.handle;
  }

  isMember(member: Handle): boolean {
    return this.viewOf(member) !== undefined;
  }

  viewOf(member: Handle): NodeView | undefined {
    return this.#byHandle.get(member)?.view;
  }

  /** Returns the handle for an overlay address, or undefined if no live member has it. */
  at(overlay: string): Handle | undefined {
    return this.#byOverlay.get(overlay)?.handle;
  }

  /** See `BalanceHost.slowLinkMBs`. */
  slowLinkMBs(member: Handle): number | undefined {
    if (member === this.self) return undefined;
    const slow = [this.viewOf(member), this.viewOf(this.self)].flatMap((view) =>
      view && hasSlowLink(view) ? view : [],
    );
    return slow.length === 0 ? undefined : Math.min(...slow.map(({ linkMbit = WIFI_MBIT }) => linkMbit)) * MBS_PER_MBIT;
  }

  /** Whether the member's architecture lets the program start there. */
  runs(member: Handle, program: ProgramNeeds): boolean {
    const view = this.viewOf(member);
    return view === undefined || architectureObstacle(program, view) === undefined;
  }

  /** Whether the role of a job's home lets the job run on the member. */
  serves(member: Handle, home: Handle): boolean {
    return member === home || homeRoleBlocker(this.viewOf(home)?.role, this.viewOf(member)?.role) === undefined;
  }

  /** Whether `--same-cpu` lets a job of this home run on the member. */
  hasSameCpu(member: Handle, home: Handle): boolean {
    const view = this.viewOf(member);
    return member === home || (view !== undefined && sameCpuObstacle(this.viewOf(home), view) === undefined);
  }

  /** Whether a job can migrate to the member. Its home applies the CPU rules, and then names the kinds to avoid. */
  takes(member: Handle, avoids: readonly string[] = []): boolean {
    const view = this.viewOf(member);
    if (view === undefined || view.xsave.bytes === 0 || (criuTrouble(view) ?? registerTrouble(view)) !== undefined)
      return false;
    return !this.hasKind(member, avoids);
  }

  /** Whether the member's CPU is of one of these kinds (`cpuKind`). */
  hasKind(member: Handle, kinds: readonly string[]): boolean {
    const view = this.viewOf(member);
    return view !== undefined && kinds.length > 0 && kinds.includes(cpuKind(view));
  }

  #register(overlay: string): Known {
    const existing = this.#byOverlay.get(overlay);
    if (existing !== undefined) return existing;
    const known: Known = { handle: this.#next++, overlay, bits: overlayBits(overlay), view: undefined };
    this.#byOverlay.set(overlay, known);
    this.#byHandle.set(known.handle, known);
    this.#byBits.set(known.bits, known);
    return known;
  }

  #forget(known: Known): void {
    known.view = undefined;
    if (known.handle === this.self) return;
    this.#byOverlay.delete(known.overlay);
    this.#byHandle.delete(known.handle);
    this.#byBits.delete(known.bits);
  }
}
