import type { Clock } from '../../base/clock.ts';
import type { Message } from '../../model/gossip-message.ts';
import type { LocalHealth } from './local-health.ts';
import { isLiving } from '../../model/member.ts';
import type { Peer } from './peer-table.ts';
import type { Settings } from './settings.ts';

/** What probing needs of the rest of membership. */
export interface ProberHost {
  /** Sends a message; a suspect is told what it is suspected of (Lifeguard's "buddy system"). */
  send(to: string, message: Message): void;
  nextTarget(): Peer | undefined;
  /** As it stands now; undefined: forgotten. */
  known(id: string): Peer | undefined;
  /** Members to ask for an indirect probe of `id`. */
  helpers(id: string, count: number): readonly Peer[];
  /** Nobody reached it: a reason to suspect it. */
  unanswered(peer: Peer): void;
  /** Whether the direct way to it works; through others it may be reached all the same. */
  reached(peer: Peer, directly: boolean): void;
}

interface Probe {
  readonly answered: (from: string) => void;
  readonly nack: () => void;
}

/** How often a decision is put off because its timer came late. */
const MAX_EXTENSIONS = 3;
/** Of the dead, who may be reached another way by now, one is probed in so many periods. */
const SEEK_PERIODS = 5;
/** Probes under way, ours and those for others; more are not begun. */
const MAX_PROBES = 1024;

/**
 * SWIM's failure detector: each period one member is probed directly, then through others (SWIM §3.1).
 *
 * A late timer is evidence about this member, not about the other one: after a stall Node.js runs the timers before it
 * reads the sockets, where the answer may long have been waiting. So a decision whose timer came late is put off, and
 * the local health score rises.
 */
export class Prober implements Disposable {
  readonly #clock: Clock;
  readonly #settings: Settings;
  readonly #health: LocalHealth;
  readonly #host: ProberHost;
  readonly #probes = new Map<number, Probe>();
  readonly #timers = new Set<Disposable>();
  /** Members whose direct way failed last, and those others doubt: probed next period, beside the regular one, until it is clear. */
  readonly #again = new Set<string>();
  #periods = 0;
  #seq: number;

  constructor(clock: Clock, settings: Settings, health: LocalHealth, host: ProberHost, firstSeq: number) {
    this.#clock = clock;
    this.#settings = settings;
    this.#health = health;
    this.#host = host;
    this.#seq = firstSeq;
  }

  /** Probes one member each period from now on. `phase` (0…1 periods) keeps members that boot together apart. */
  start(phase: number): void {
    this.#later(phase * this.#settings.periodMs, () => this.#period());
  }

  /** Probes this one next, beside whose turn it is. */
  soon(peer: Peer): void {
    this.#again.add(peer.entry.id);
  }

  /** An `ack` or `nack` arrived. */
  answered(kind: 'ack' | 'nack', seq: number, from: string): void {
    const probe = this.#probes.get(seq);
    if (kind === 'ack') probe?.answered(from);
    else probe?.nack();
  }

  /** Probes `target` on behalf of `asker`, and says so when there is no answer in time (Lifeguard §IV.A, nack). */
  probeFor(asker: string, askedSeq: number, target: string): void {
    if (this.#probes.size >= MAX_PROBES) return;
    const seq = this.#nextSeq();
    const done = this.#later(this.#settings.probeTimeoutMs * 0.8, () => {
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
    this.#again.clear();
  }

  #period(): void {
    this.#later(this.#health.scale(this.#settings.periodMs), () => this.#period());
    const again = this.#nextAgain(this.#periods++ % SEEK_PERIODS === 0);
    const next = this.#host.nextTarget();
    for (const peer of new Set([next, again]))
      if (peer !== undefined && this.#probes.size < MAX_PROBES) this.#probe(peer);
  }

  /** Those that live come first: the dead would keep them waiting, and may never answer. */
  #nextAgain(seeks: boolean): Peer | undefined {
    let found: Peer | undefined;
    for (const id of this.#again) {
      const peer = this.#host.known(id);
      if (peer === undefined) this.#again.delete(id);
      else if (isLiving(peer)) {
        found = peer;
        break;
      } else if (seeks) found ??= peer;
    }
    if (found !== undefined) this.#again.delete(found.entry.id);
    return found;
  }

  #probe(peer: Peer): void {
    const seq = this.#nextSeq();
    const to = peer.entry.overlay;
    let asked = 0;
    let nacks = 0;
    const end = (found: boolean, from?: string) => {
      if (!this.#probes.delete(seq)) return;
      if (from === to) this.#host.reached(peer, true);
      way[Symbol.dispose]();
      indirect[Symbol.dispose]();
      verdict[Symbol.dispose]();
      if (found) return this.#health.change(-1);
      const now = this.#host.known(peer.entry.id);
      // That the dead do not answer says nothing about this member, and helpers may have forgotten them.
      if (now === undefined || !isLiving(now)) return;
      // Helpers that do not even say "no" are as silent as the target: the fault is probably here.
      this.#health.change(asked > 0 ? asked - nacks : 1);
      this.#host.unanswered(peer);
    };
    this.#probes.set(seq, { answered: (from) => end(true, from), nack: () => void nacks++ });
    // Not scaled: how well this member is says nothing about a cable, and another way must be found before anybody is called dead.
    const way = this.#repeatedly(this.#settings.probeTimeoutMs, () => {
      this.#host.reached(peer, false);
      this.soon(peer);
      // Again: one lost datagram is no reason to doubt (memberlist falls back to TCP here), and there may be another way by now.
      this.#host.send(to, { kind: 'ping', seq });
    });
    const indirect = this.#patiently(this.#health.scale(this.#settings.probeTimeoutMs), () => {
      const helpers = this.#host.helpers(peer.entry.id, this.#settings.indirectProbes);
      asked = helpers.length;
      for (const helper of helpers)
        this.#host.send(helper.entry.overlay, { kind: 'ping-req', seq, target: peer.entry.id });
    });
    const verdict = this.#patiently(this.#health.scale(this.#settings.periodMs), () => end(false));
    this.#host.send(to, { kind: 'ping', seq });
  }

  /** An action each so many milliseconds, left out where the timer itself came late. */
  #repeatedly(ms: number, action: () => void): Disposable {
    let timer: Disposable;
    const arm = () => {
      const due = this.#clock.now() + ms;
      timer = this.#later(ms, () => {
        arm();
        if (this.#clock.now() - due <= this.#settings.lateMs) action();
      });
    };
    arm();
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }

  /** A timer whose action waits for as long again, a few times, while the timer itself comes late. */
  #patiently(ms: number, action: () => void): Disposable {
    let extensions = 0;
    let timer: Disposable;
    const arm = () => {
      const due = this.#clock.now() + ms;
      timer = this.#later(ms, () => {
        const late = this.#clock.now() - due;
        if (late <= this.#settings.lateMs || extensions++ >= MAX_EXTENSIONS) return action();
        this.#health.change(1);
        arm();
      });
    };
    arm();
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }

  #later(ms: number, action: () => void): Disposable {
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
