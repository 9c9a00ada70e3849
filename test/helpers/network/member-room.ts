// Simulates a cluster of membership instances on an in-memory network with a virtual clock.
import type { Clock } from '#runtime/common/base/clock.ts';
import { Membership } from '#runtime/network/membership/core/membership.ts';
import type { MembershipEvent } from '#runtime/network/membership/core/membership-event.ts';
import { LAN, type Settings } from '#runtime/network/membership/core/settings.ts';
import type { Message, Update } from '#runtime/common/model/member/gossip-message.ts';
import { type MemberEntry, type MemberState, PROTOCOL } from '#runtime/common/model/member/member.ts';
import { seededRandom } from '#runtime/common/base/seeded-random.ts';
import { VirtualClock } from '../common/virtual-clock.ts';

/** Returns the entry of a made-up member. */
export function memberEntry(index: number, patch: Partial<MemberEntry> = {}): MemberEntry {
  return {
    id: Buffer.from(`member ${index}`.padEnd(32)).toString('base64'),
    number: index + 1,
    mapped: false,
    name: `m${index}`,
    endpoints: [{ address: `10.0.${index >> 8}.${index & 255}`, port: 7904, prefix: 16 }],
    overlay: `fd00::${(index + 1).toString(16)}`,
    incarnation: 1,
    version: 1,
    protocol: PROTOCOL,
    booted: 1_700_000_000 + index,
    kind: 'node',
    role: 'adaptive',
    image: '0123456789abcdef',
    release: '7.0.0',
    kernel: '6.1.0-40-amd64',
    abi: 'amd64',
    criu: '3.17.1',
    cpuFlags: ['sse2'],
    xsave: { mask: 0, bytes: 512 },
    xsaveDisabled: 0,
    cpuModel: { vendor: 'Intel', family: 6, model: 0x3c, stepping: 3, l2KB: 256 },
    cpus: 1,
    memoryMB: 512,
    macs: [`52:54:00:00:${(index >> 8).toString(16).padStart(2, '0')}:${(index & 255).toString(16).padStart(2, '0')}`],
    ...patch,
  };
}

/** One simulated member. */
export interface Simulated {
  readonly entry: MemberEntry;
  readonly membership: Membership;
  readonly events: MembershipEvent[];
  /** Returns how many ms the member's timers and datagrams are delayed by a stall, or 0 if it is healthy. */
  stall: () => number;
  /** False when the member is powered off. Then it gets neither timers nor datagrams. */
  on: boolean;
}

/** The space for updates in a real datagram: about 6 with an entry, or 16 without. */
const DATAGRAM_BYTES = 1150;
const updateBytes = (update: Update) => (update.entry === undefined ? 70 : 185);

/** A network with loss, delay, partitions and stalled members. One seed determines the whole run. */
export class MemberRoom {
  readonly clock = new VirtualClock();
  readonly random: () => number;
  readonly members: Simulated[] = [];
  readonly settings: Settings;
  /** The fraction of datagrams that are lost. */
  loss = 0;
  datagrams = 0;
  /** Decides whether a datagram gets from one member to another. */
  passes: (from: Simulated, to: Simulated) => boolean = () => true;
  readonly #byOverlay = new Map<string, Simulated>();

  constructor(seed: number, settings: Partial<Settings> = {}) {
    this.random = seededRandom(seed);
    this.settings = { ...LAN, ...settings };
  }

  add(entry: MemberEntry): Simulated {
    const events: MembershipEvent[] = [];
    const transport = {
      send: (to: string, message: Message, offered: readonly Update[]) => this.#send(member, to, message, offered),
    };
    const clock = this.#clockOf(() => member);
    const { random, settings } = this;
    const event = (reported: MembershipEvent) => void events.push(reported);
    const membership = new Membership({ clock, random, transport, settings, self: entry, event, reached: () => {} });
    const member: Simulated = { entry, membership, events, stall: () => 0, on: true };
    this.members.push(member);
    this.#byOverlay.set(entry.overlay, member);
    membership.start();
    return member;
  }

  /** Adds `count` members, each of which discovers the next `hints` ones. */
  fill(count: number, hints = 3): void {
    for (let i = 0; i < count; i++) this.add(memberEntry(i));
    for (let i = 0; i < count; i++)
      for (let step = 1; step <= hints; step++) this.introduce(this.at(i), this.at((i + step) % count));
  }

  at(index: number): Simulated {
    return this.members[index] as Simulated;
  }

  /** Simulates that `member` discovers `other`. */
  introduce(member: Simulated, other: Simulated): void {
    member.membership.meet({ id: other.entry.id, overlay: other.entry.overlay });
  }

  /** Returns the state of `other` as `member` sees it. */
  sees(member: Simulated, other: Simulated): MemberState | undefined {
    return member.membership.views().find((view) => view.id === other.entry.id)?.state;
  }

  /** Returns true if every one of `observers` sees every one of `subjects` as `state`. */
  allSee(
    state: MemberState | undefined,
    observers = this.running(),
    subjects: readonly Simulated[] = observers,
  ): boolean {
    const ids = subjects.map((member) => member.entry.id);
    return observers.every((member) => {
      const states = new Map(member.membership.views().map((view) => [view.id, view.state]));
      return ids.every((id) => id === member.entry.id || states.get(id) === state);
    });
  }

  running(): Simulated[] {
    return this.members.filter((member) => member.on);
  }

  /** Advances the clock until `goal` holds and returns the number of periods. Throws after `maxPeriods`. */
  until(goal: () => boolean, maxPeriods: number): number {
    for (let periods = 0; periods <= maxPeriods; periods++) {
      if (goal()) return periods;
      this.clock.pass(this.settings.periodMs);
    }
    throw new Error(`the goal was not reached in ${maxPeriods} periods`);
  }

  /** Lists each time that a running member was declared dead. */
  wronglyDead(running = this.running()): string[] {
    const ids = new Set(running.map((member) => member.entry.id));
    return this.running().flatMap((member) =>
      member.events.flatMap((event) =>
        event.type === 'dead' && ids.has(event.entry.id)
          ? [`${member.entry.name} declared ${event.entry.name} dead`]
          : [],
      ),
    );
  }

  #send(from: Simulated, to: string, message: Message, offered: readonly Update[]): number {
    let room = DATAGRAM_BYTES;
    const full = offered.findIndex((update) => (room -= updateBytes(update)) < 0);
    const sent = full < 0 ? offered : offered.slice(0, full);
    const target = this.#byOverlay.get(to);
    this.datagrams++;
    if (target === undefined || !from.on || this.random() < this.loss) return sent.length;
    this.clock.after(0.2 + this.random(), () => {
      if (!target.on || !this.passes(from, target)) return;
      this.clock.after(target.stall(), () => {
        if (target.on) target.membership.receive(from.entry.overlay, message, sent);
      });
    });
    return sent.length;
  }

  #clockOf(member: () => Simulated): Clock {
    return {
      now: () => this.clock.now(),
      wall: () => this.clock.wall(),
      after: (ms, action) => {
        let inner = this.clock.after(ms, () => {
          // Node.js runs timers before it reads sockets, so after a stall the timer comes first.
          inner = this.clock.after(Math.max(0, member().stall() - 0.001), () => {
            if (member().on) action();
          });
        });
        return { [Symbol.dispose]: () => inner[Symbol.dispose]() };
      },
    };
  }
}

/** Returns a cluster that has converged. */
export function cluster(seed: number, size: number): MemberRoom {
  const room = new MemberRoom(seed);
  room.fill(size);
  room.until(() => room.allSee('alive'), 60);
  room.clock.pass(5000);
  return room;
}
