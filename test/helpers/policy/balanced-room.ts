// Real MemberBalance instances on top of an in-memory home and hosts, driven by a virtual clock.
import { type Knobs, OPEN_KNOBS } from '#runtime/policy/balance/core/knobs.ts';
import { DECAY, type Decay } from '#runtime/common/model/member/decay.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import { type GuestReading, guestKey } from '#runtime/policy/balance/guest-readings.ts';
import { MemberBalance } from '#runtime/policy/balance/member-balance.ts';
import { withReservations } from '#runtime/policy/balance/reserved-capacity.ts';
import { ARRIVING_STATES } from '#runtime/jobs/host/core/guest-life.ts';
import type { MemoryGuest } from '../jobs/move-room/memory-guest.ts';
import type { MemoryHost } from '../jobs/move-room/memory-host.ts';
import { MoveRoom } from '../jobs/move-room/move-room.ts';
import { viewsOf } from '../jobs/move-room/room-member.ts';

const STEP_MS = 100;
const FREE_MB = 1024;
/** The CPUs used by everything on a member that is not a job, mainly the agent. */
const OTHER = 0.3;

/** The CPU time of a guest so far (ms). */
interface Spent {
  used: number;
  waited: number;
}

/** By default, each member has one CPU and jobs are CPU-bound. Measurements are noisy, as on a real machine. */
export class BalancedRoom {
  readonly room: MoveRoom;
  /** The switches that are set, by member name. */
  readonly knobs = new Map<string, Partial<Knobs>>();
  /** The members that are set to `quiet`. */
  readonly quiet = new Set<string>();
  readonly totalMs = new Map<string, number>();
  /** The free memory by member name. The default is plenty. */
  readonly freeMB = new Map<string, number>();
  /** IDs of the jobs that sleep instead of computing. */
  readonly sleeping = new Set<string>();
  /** IDs of the jobs among those that wait for I/O. */
  readonly blocked = new Set<string>();
  /** The `setdecay` setting of every member. */
  decay: Decay = DECAY;
  readonly #balances = new Map<string, MemberBalance>();
  readonly #spent = new Map<string, Spent>();

  constructor(...hosts: string[]) {
    const at = (name: string) => this.at(name);
    this.room = new MoveRoom({
      hosts,
      balance: {
        home: {
          awaitSlot: (request, signal) => at('home').awaitSlot(request, signal),
          place: (job, bytes) => at('home').place(job, bytes),
          allows: (member) => at('home').allows(member),
          shareAt: (member) => at('home').shareAt(member),
          starved: (by) => at('home').starved(by),
          startEnded: (by, done) => at('home').startEnded(by, done),
        },
        wrapHost: (host) => withReservations(host, () => at(host.name)),
      },
    });
    for (const name of ['home', ...hosts]) this.#balances.set(name, this.#balanceOf(this.room.member(name).host));
    this.#compute();
  }

  at(name: string): MemberBalance {
    const found = this.#balances.get(name);
    if (found === undefined) throw new Error(`no member ${name}`);
    return found;
  }

  /** Gives members more CPUs than one. */
  setCpus(byName: Readonly<Record<string, number>>): void {
    for (const [name, cpus] of Object.entries(byName)) this.room.member(name).place = { cpus };
  }

  #cpusOf(name: string): number {
    return this.room.member(name).place.cpus ?? 1;
  }

  /** Starts `count` jobs one after the other, without waiting for free CPUs. */
  async start(where: string, count: number): Promise<Job[]> {
    const jobs: Job[] = [];
    for (let i = 0; i < count; i++)
      jobs.push(await this.room.run(where, { pid: 1000 + this.room.home.jobs().length, now: true }));
    return jobs;
  }

  /** Returns the number of running jobs by member name. */
  counts(): Record<string, number> {
    const running = this.room.copies().filter(({ runs }) => runs);
    return Object.fromEntries(
      [...this.#balances.keys()].map((name) => [name, running.filter(({ on }) => on === name).length]),
    );
  }

  #balanceOf(host: MemoryHost): MemberBalance {
    const { room } = this;
    const { name, overlay } = host;
    const nameOf = (member: string) => room.members.get(member)?.host.name ?? '';
    return new MemberBalance({
      self: overlay,
      members: () => viewsOf([...room.members.values()], overlay),
      read: () => ({
        cpu: { ms: this.totalMs.get(name) ?? 0, waits: true },
        memory: {
          somePercent: 0,
          minutePercent: 0,
          protectedMB: 0,
          freeMB: this.freeMB.get(name) ?? FREE_MB,
          totalMB: 2 * FREE_MB,
        },
        guests: [...host.guests.values()].map((guest) => this.#read(guest)),
      }),
      cpus: () => this.#cpusOf(name),
      speed: () => 10_000,
      knobs: () => ({ ...OPEN_KNOBS, quiet: this.quiet.has(name), ...this.knobs.get(name) }),
      decay: () => this.decay,
      moves: () => room.settings.movesPerMember,
      send: (to, bytes) =>
        void room.clock.after(1, () => {
          if (room.reaches(name, nameOf(to))) this.at(nameOf(to)).receive(overlay, Buffer.from(bytes));
        }),
      hosts: () => new Set(name === 'home' ? room.home.away().map((job) => job.host) : []),
      homeOf: () => room.homeFor(host),
      firstVersion: 1,
      clock: room.clock,
      random: room.random,
      log: makeLog({ write: () => {}, wall: () => 0, level: 'error', readable: false }),
    });
  }

  #read({ ref, spec, state, runs, since }: MemoryGuest): GuestReading {
    const { used, waited } = this.#spent.get(guestKey(ref)) ?? { used: 0, waited: 0 };
    const traits = spec?.traits ?? { hints: [], locked: false, ageMs: 0 };
    return {
      key: guestKey(ref),
      ref,
      traits,
      runs: state === 'running' && runs,
      coming: ARRIVING_STATES.includes(state),
      inTransit: state !== 'running',
      hints: traits.hints,
      usedMs: used,
      waitedMs: new Map([[1, waited]]),
      isActive: () => !this.sleeping.has(ref.id) || this.blocked.has(ref.id),
      reservedCpus: typeof spec?.cores === 'number' ? spec.cores : undefined,
      maxCpu: undefined,
      memoryMB: 16,
      maxMB: 0,
      promisedMB: 0,
      cpuFlags: [],
      cpuBaseline: false,
      sinceMs: since,
      moved: ref.generation > 1,
      ttyMs: Number.NEGATIVE_INFINITY,
    };
  }

  /** Shares each member's CPU among its running jobs. On a starving host the jobs' counters do not advance. */
  #compute(): void {
    for (const { host } of this.room.members.values()) {
      const running = host.starves
        ? []
        : [...host.guests.values()].filter(({ runs, ref }) => runs && !this.sleeping.has(ref.id));
      const share = Math.min(1, this.#cpusOf(host.name) / running.length);
      for (const { ref } of running) {
        const spent = this.#spent.get(guestKey(ref)) ?? { used: 0, waited: 0 };
        spent.used += STEP_MS * share * (0.97 + 0.06 * this.room.random());
        spent.waited += STEP_MS * (1 - share);
        this.#spent.set(guestKey(ref), spent);
      }
      this.totalMs.set(host.name, (this.totalMs.get(host.name) ?? 0) + STEP_MS * (running.length + OTHER));
    }
    this.room.clock.after(STEP_MS, () => this.#compute());
  }
}
