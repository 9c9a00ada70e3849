// What the hosts in a MoveRoom do on their own: report ended guests and kill abandoned ones, like jobs/host/watch-guests.ts.
import os from 'node:os';
import { sleep } from '#runtime/common/base/clock.ts';
import type { GuestRef } from '#runtime/common/model/job/guest.ts';
import { endGuest, exitOf, type MemoryGuest } from './memory-guest.ts';
import type { MemoryHost } from './memory-host.ts';
import type { MoveRoom } from './move-room.ts';
import type { RoomMember } from './room-member.ts';

const { SIGKILL } = os.constants.signals;

export class HostLife {
  /** Jobs whose programs are ready to exit. */
  readonly finished = new Set<string>();
  readonly #room: MoveRoom;
  /** When each host last heard from the current home. */
  readonly #heardHome = new Map<MemoryHost, number>();
  /** Guests whose exit is being reported. */
  readonly #reporting = new Set<string>();

  constructor(room: MoveRoom) {
    this.#room = room;
  }

  /** Lets every running program increment its counter and write it to its file at home. */
  compute(): void {
    const room = this.#room;
    for (const { host, power } of room.members.values()) {
      if (!power) continue;
      for (const guest of host.guests.values()) {
        if (!guest.runs) continue;
        const local = host.name === 'home' && guest.spec?.files === undefined;
        const isLinked = host.name === 'home' || !room.cuts.has(['home', host.name].toSorted().join(' '));
        const homeUp = room.members.get(guest.ref.home)?.power === true;
        if (local || (isLinked && homeUp && room.kernel.mayWrite(host.overlay, guest.uid, guest.ref.id)))
          room.files.write(guest.ref.id, ++guest.memory);
      }
    }
  }

  poll(): void {
    for (const member of this.#room.members.values()) if (member.power && member.agent) void this.#tidy(member);
  }

  async #tidy({ host }: RoomMember): Promise<void> {
    for (const guest of host.guests.values()) this.#endIfFinished(host, guest);
    if (host === this.#home.host || this.#room.reaches('home', host.name))
      this.#heardHome.set(host, this.#room.clock.now());
    for (const ref of await host.tidy((home) => this.#silentMs(host, home))) void this.#reportExit(host, ref);
  }

  /** A home that has left or rebooted only appears silent until the host learns of it. Then this returns Infinity. */
  #silentMs(host: MemoryHost, home: string): number {
    if (home === host.overlay) return 0;
    const { left } = this.#home;
    const silent = this.#room.clock.now() - (this.#heardHome.get(host) ?? 0);
    const told = silent === 0 || (left && this.#connected(host.name));
    return told && (left || home !== this.#room.homeAddress) ? Infinity : silent;
  }

  get #home(): RoomMember {
    return this.#room.member('home');
  }

  #endIfFinished(host: MemoryHost, guest: MemoryGuest): void {
    const deputy = this.#room.deputies.all.get(guest.ref.id);
    const heard = deputy?.alive === true && deputy.stream === host.overlay && this.#connected(host.name);
    if (guest.state === 'over' && guest.heard.includes(SIGKILL)) this.#room.deputies.hear(guest.ref.id, 128 + SIGKILL);
    if (!this.finished.has(guest.ref.id) || guest.state !== 'running' || !heard) return;
    endGuest(guest);
    deputy.alive = false;
  }

  /** The relays work without the agents, so only a cut link matters. */
  #connected(name: string): boolean {
    return name === 'home' || !this.#room.cuts.has(['home', name].toSorted().join(' '));
  }

  /** Like a real host, this keeps the guest while it tries to report the exit to home. */
  async #reportExit(host: MemoryHost, ref: GuestRef): Promise<void> {
    const name = `${host.name} ${ref.id} ${ref.generation}`;
    if (this.#reporting.has(name)) return;
    this.#reporting.add(name);
    const exit = exitOf([...host.guests.values()].find((guest) => guest.ref === ref));
    const report = () => this.#room.homeFor(host).exited(ref, exit);
    await report().catch(() =>
      sleep(this.#room.clock, 2000)
        .then(report)
        .catch(() => {}),
    );
    await host.discard(ref).catch(() => {});
    this.#reporting.delete(name);
  }
}
