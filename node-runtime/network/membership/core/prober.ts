// SWIM's failure detector, with direct and indirect probes.
import type { Clock } from '../../../common/base/clock.ts';
import type { Message } from '../../../common/model/member/gossip-message.ts';
import type { LocalHealth } from './local-health.ts';
import { isLiving } from '../../../common/model/member/member.ts';
import { patienceFor } from './patience.ts';
import type { Peer } from './peer-table.ts';
import type { Settings } from './settings.ts';

/** The prober's interface to the rest of the protocol. */
export interface ProberHost {
  /** Sends a message. A message to a suspect includes the suspicion (Lifeguard's "buddy system"). */
  send(to: string, message: Message): void;
  nextTarget(): Peer | undefined;
  /** Returns the current state of a member, or undefined if it has been removed. */
  known(id: string): Peer | undefined;
  /** Picks members to ask for an indirect probe of `id`. */
  helpers(id: string, count: number): readonly Peer[];
  /** Called when neither the direct nor the indirect probes were answered. */
  unanswered(peer: Peer): void;
  /** Reports whether the direct path works. If it does not, the member may still be reachable through others. */
  reached(peer: Peer, directly: boolean): void;
}

interface Probe {
  readonly answered: (from: string) => void;
  readonly nack: () => void;
}

/** How often a timeout is extended because its timer fired late. */
const MAX_EXTENSIONS = 3;
/** One dead member is probed once in this many periods, because another of its endpoints may work by now. */
const DEAD_PROBE_PERIODS = 5;
/** The maximum number of probes in flight, including those on behalf of other members. */
const MAX_PROBES = 1024;

/**
 * Probes one member per period, first directly and then through other members (SWIM §3.1).
 * A late timer is evidence about this member, not about the target. After a stall, Node.js runs timers before it reads
 * the sockets, where the answer may already be waiting. A timeout whose timer fires late is therefore extended, and the
 * local health score rises.
 */
export class Prober implements Disposable {
  readonly #clock: Clock;
  readonly #settings: Settings;
  readonly #health: LocalHealth;
  readonly #host: ProberHost;
  readonly #probes = new Map<number, Probe>();
  readonly #timers = new Set<Disposable>();
  /** Members that missed a direct probe or that others suspect. One per period is probed besides the regular target. */
  readonly #extraTargets = new Set<string>();
  #periods = 0;
  #seq: number;

  constructor(clock: Clock, settings: Settings, health: LocalHealth, host: ProberHost, firstSeq: number) {
    this.#clock = clock;
    this.#settings = settings;
    this.#health = health;
    this.#host = host;
    this.#seq = firstSeq;
  }

  /** Starts probing. `phase` (0 to 1 periods) desynchronises members that boot together. */
  start(phase: number): void {
    this.#after(phase * this.#settings.periodMs, () => this.#period());
  }

  /** Queues an extra probe of this member. */
  probeSoon(peer: Peer): void {
    this.#extraTargets.add(peer.entry.id);
  }

  /** Handles an `ack` or `nack`. */
  answered(kind: 'ack' | 'nack', seq: number, from: string): void {
    const probe = this.#probes.get(seq);
    if (kind === 'nack') return probe?.nack();
    this.#health.pace.answered(seq, this.#clock.now());
    probe?.answered(from);
  }

  /** Probes `target` on behalf of `asker`, and sends a nack if it does not answer in time (Lifeguard §IV.A). */
  probeFor(asker: string, askedSeq: number, target: string): void {
    if (this.#probes.size >= MAX_PROBES) return;
    const seq = this.#nextSeq();
    const done = this.#after(this.#settings.probeTimeoutMs * 0.8, () => {
      this.#probes.delete(seq);
      this.#host.send(asker, { kind: 'nack', seq: askedSeq });
    });
    const answered = () => {
      this.#probes.delete(seq);
      done[Symbol.dispose]();
      this.#host.send(asker, { kind: 'ack', seq: askedSeq });
    };
    this.#probes.set(seq, { answered, nack: () => {} });
    this.#host.send(target, { kind: 'ping', seq });
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) timer[Symbol.dispose]();
    this.#timers.clear();
    this.#probes.clear();
    this.#extraTargets.clear();
  }

  #period(): void {
    this.#after(this.#health.scale(this.#settings.periodMs), () => this.#period());
    const extra = this.#nextExtraTarget(this.#periods++ % DEAD_PROBE_PERIODS === 0);
    const next = this.#host.nextTarget();
    for (const peer of new Set([next, extra]))
      if (peer !== undefined && this.#probes.size < MAX_PROBES) this.#probe(peer);
  }

  /** Picks the next extra target. Live members come first, because dead ones may never answer and would delay them. */
  #nextExtraTarget(includeDead: boolean): Peer | undefined {
    let found: Peer | undefined;
    for (const id of this.#extraTargets) {
      const peer = this.#host.known(id);
      if (peer === undefined) this.#extraTargets.delete(id);
      else if (isLiving(peer)) {
        found = peer;
        break;
      } else if (includeDead) found ??= peer;
    }
    if (found !== undefined) this.#extraTargets.delete(found.entry.id);
    return found;
  }

  #probe(peer: Peer): void {
    const seq = this.#nextSeq();
    const to = peer.entry.overlay;
    const patience = patienceFor(peer.refutations, this.#clock.now());
    const { probeTimeoutMs, periodMs } = this.#settings;
    const scaled = (ms: number) => Math.max(patience * ms, this.#health.scale(ms));
    let asked = 0;
    let nacks = 0;
    const end = (found: boolean, from?: string) => {
      if (!this.#probes.delete(seq)) return;
      if (from === to) this.#host.reached(peer, true);
      directTimeout[Symbol.dispose]();
      indirect[Symbol.dispose]();
      deadline[Symbol.dispose]();
      if (found) return this.#health.change(-1);
      const now = this.#host.known(peer.entry.id);
      // A dead member's silence says nothing about our own health, and the helpers may have removed it.
      if (now === undefined || !isLiving(now)) return;
      // Helpers that send not even a nack suggest that the fault is on this member.
      this.#health.change(asked > 0 ? asked - nacks : 1);
      this.#host.unanswered(peer);
    };
    this.#probes.set(seq, { answered: (from) => end(true, from), nack: () => void nacks++ });
    // This timeout is not scaled by local health, which says nothing about a cable. The overlay must find another
    // endpoint before the target is declared dead.
    const directTimeout = this.#repeatedly(Math.max(patience, this.#health.pace.factor) * probeTimeoutMs, () => {
      this.#host.reached(peer, false);
      this.probeSoon(peer);
      // Ping again: one lost datagram is no reason for suspicion (memberlist falls back to TCP here), and the overlay
      // may have switched endpoints by now.
      this.#host.send(to, { kind: 'ping', seq });
    });
    const indirect = this.#afterUnlessLate(scaled(probeTimeoutMs), () => {
      const helpers = this.#host.helpers(peer.entry.id, this.#settings.indirectProbes);
      asked = helpers.length;
      for (const helper of helpers)
        this.#host.send(helper.entry.overlay, { kind: 'ping-req', seq, target: peer.entry.id });
    });
    const deadline = this.#afterUnlessLate(scaled(periodMs), () => end(false));
    this.#health.pace.sent(seq, this.#clock.now());
    this.#host.send(to, { kind: 'ping', seq });
  }

  /** Runs the action every `ms` milliseconds, but skips it when the timer fires late. */
  #repeatedly(ms: number, action: () => void): Disposable {
    let timer: Disposable;
    const arm = () => {
      const due = this.#clock.now() + ms;
      timer = this.#after(ms, () => {
        arm();
        if (this.#clock.now() - due <= this.#settings.lateMs) action();
      });
    };
    arm();
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }

  /** Runs the action after `ms` milliseconds. If the timer fires late it is restarted, up to MAX_EXTENSIONS times. */
  #afterUnlessLate(ms: number, action: () => void): Disposable {
    let extensions = 0;
    let timer: Disposable;
    const arm = () => {
      const due = this.#clock.now() + ms;
      timer = this.#after(ms, () => {
        const late = this.#clock.now() - due;
        if (late <= this.#settings.lateMs || extensions++ >= MAX_EXTENSIONS) return action();
        this.#health.change(1);
        arm();
      });
    };
    arm();
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }

  #after(ms: number, action: () => void): Disposable {
    const inner = this.#clock.after(ms, () => {
      this.#timers.delete(timer);
      action();
    });
    const timer: Disposable = {
      [Symbol.dispose]: () => {
        this.#timers.delete(timer);
        inner[Symbol.dispose]();
      },
    };
    this.#timers.add(timer);
    return timer;
  }

  #nextSeq(): number {
    this.#seq = (this.#seq + 1) >>> 0;
    return this.#seq;
  }
}
