// The table of guests on this member, and the entry point for each operation that a home requests from a host.
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import os from 'node:os';
import { PlumpError } from '../../common/base/errors.ts';
import { pollUntil } from '../../common/base/poll-until.ts';
import { sharesAddress } from '../job/core/addresses.ts';
import type { HostOps, ImageReceiver, SendImages } from '../../common/model/job/guest-ops.ts';
import type { GuestExit, GuestRef, GuestView, LaneOffer, Reservation } from '../../common/model/job/guest.ts';
import { type JobTraits, MAX_JOBS_PER_HOME } from '../../common/model/job/job-spec.ts';
import { GUESTS_FOLDER } from '../../common/model/job/guest-paths.ts';
import { bounded, type Obstacle } from '../../common/model/obstacles/obstacle.ts';
import { Refusal } from '../../common/model/obstacles/refusal.ts';
import { readState } from '../../system/linux/files/state-file.ts';
import { flushKilled, forgetKilled } from './files/flush-guest.ts';
import { Guest, type HostContext } from './guest.ts';
import { IdleLanes, type LaneRules } from './lanes/idle-lanes.ts';
import { assignCpus, spreadCpus } from './resources/guest-cpus.ts';
import { exitOf } from './resources/guest-exit.ts';
import { reservedRecord } from './core/guest-life.ts';
import { decodeGuestRecord } from './core/guest-record.ts';
import { cantMove } from './source/cant-move.ts';
import { dumpGuest, sendGuest } from './source/dump-guest.ts';
import { quiesceGuest } from './source/quiesce-guest.ts';
import { linkGuest, precopyGuest } from './source/precopy-guest.ts';
import { prepareGuest, receiveMemory, receiveRest } from './target/receive-images.ts';
import { activateGuest, freeImagesSoon, restoreGuest } from './target/restore-guest.ts';
import { resumeGuest } from './source/resume-guest.ts';
import { signalGuest } from './tasks/signal-guest.ts';
import { startGuest } from './start/start-guest.ts';
import { GuestViews, unenforcedOf } from './guest-views.ts';
import { scanGuest } from './guard/adapt-guest.ts';
import { dropHold } from './guard/guard-state.ts';
import { EndedOrphans } from './ended-orphans.ts';
import { listLibraries } from './files/libraries.ts';

/** A home that has rebooted gives its addresses out again before its hosts have removed its earlier guests. */
const ADDRESS_WAIT = { intervalMs: 100, timeoutMs: 15_000 };

/** This member's admission rules. `promised` is the memory that is reserved for guests and not used yet. */
export interface HostRules extends LaneRules {
  /** Returns the reason to refuse a reservation, or undefined. */
  refusal(want: Reservation, promised: number): Obstacle | undefined;
  /** Returns the reason why a guest with this much shared memory cannot be dumped, or undefined. */
  imageMemoryShortage(sharedBytes: number, promised: number): Obstacle | undefined;
}

/** Holds all guests of this member. The constructor recovers them from the records of the previous agent. */
export class Guests implements HostOps, ImageReceiver {
  readonly #context: HostContext;
  readonly #send: SendImages;
  readonly #rules: HostRules;
  readonly #guests = new Map<string, Guest>();
  readonly #lanes: IdleLanes;
  /** The guests whose programs were still running when they were discarded. */
  readonly #killed = new WeakSet<Guest>();
  readonly #views = new GuestViews();
  /** The watch removes a guest that is entered here. Until then, it is no longer listed. */
  readonly endedOrphans: EndedOrphans;
  /** Called when a guest is added. */
  onAdded: (() => void) | undefined;

  constructor(context: HostContext, send: SendImages, rules: HostRules) {
    this.#context = context;
    this.#send = send;
    this.#rules = rules;
    this.endedOrphans = new EndedOrphans(context.log);
    this.#lanes = new IdleLanes(context, rules);
    mkdirSync(GUESTS_FOLDER, { recursive: true, mode: 0o700 });
    for (const name of readdirSync(GUESTS_FOLDER)) {
      const record = readState(`${GUESTS_FOLDER}/${name}/record.json`, decodeGuestRecord);
      if (record && keyOf(record.ref) === name) this.#guests.set(name, new Guest(context, record));
      else if (record) this.#lanes.recover(name.replace(/-.*/, ''), record);
    }
    for (const guest of this.#guests.values()) freeImagesSoon(guest);
  }

  /**
   * The `reserve` and `widen` steps. A repeated request renews the reservation, and enlarges it if the images grew.
   * @throws PlumpError PLUMP_REFUSED with the reason
   */
  async reserve(ref: GuestRef, want: Reservation): Promise<void> {
    const isFree = () => this.#sharedAddress(ref, want) === undefined;
    if (!isFree()) await pollUntil(isFree, { ...ADDRESS_WAIT, clock: this.#context.clock });
    for (let closing; (closing = this.#lanes.makeWayFor(ref, want)); ) await closing;
    const existing = this.#guests.get(keyOf(ref));
    if (existing?.record.token === want.token && existing.ref.home === ref.home)
      return this.#widen(existing, want.imageBytes);
    if (existing)
      throw new PlumpError(
        'PLUMP_REFUSED',
        `job ${ref.id} generation ${ref.generation} is already reserved with another token or home`,
      );
    const refusal = this.#homeRefusal(ref) ?? this.#sharedAddress(ref, want);
    if (refusal !== undefined) throw new PlumpError('PLUMP_REFUSED', refusal);
    this.#checkRules(want);
    const waiting = this.#lanes.take(ref, want);
    const guest = waiting ?? new Guest(this.#context, reservedRecord(ref, want));
    if (waiting === undefined) guest.begin();
    this.#guests.set(keyOf(ref), guest);
    this.onAdded?.();
  }

  /** Homes are not trusted: one could reserve without limit, or reuse the id of a job that it once hosted. */
  #homeRefusal({ home, id }: GuestRef): string | undefined {
    const others = this.all();
    if (others.some(({ ref }) => ref.id === id && ref.home !== home))
      return `a job of another home has the id ${id} here`;
    if (this.#withLanes().some(({ record }) => record.laneId === id)) return `a lane has the id ${id} here`;
    return others.filter(({ ref }) => ref.home === home).length < MAX_JOBS_PER_HOME
      ? undefined
      : `this home has reached the maximum of ${MAX_JOBS_PER_HOME} guests here`;
  }

  readonly #widen = (guest: Guest, imageBytes: number): void => {
    const { want } = guest.record;
    guest.since = this.#context.clock.now();
    const extraBytes = imageBytes - want.imageBytes;
    if (extraBytes <= 0 || !guest.life.awaitsImages) return;
    this.#checkRules({ ...want, memoryBytes: 0, imageBytes: extraBytes });
    guest.update({ want: { ...want, imageBytes } });
  };

  /** A reservation may be for a start, so its refusal lacks the word `cantmove`. */
  #checkRules(want: Reservation): void {
    const found = this.#rules.refusal(want, this.#promised());
    if (found !== undefined) throw new Refusal([found], { message: found.text });
  }

  start: HostOps['start'] = async (ref, spec, token) => {
    // Its program may have run, and a refusal would make home start it elsewhere. Home's next poll finds it missing.
    if (this.endedOrphans.causeOf(ref) !== undefined) return {};
    return await this.#enqueue(ref, async (guest) => {
      assignCpus(guest, spec, this.all());
      return { ...(await startGuest(guest, spec, token)), ...unenforcedOf(guest) };
    });
  };

  cantmove: HostOps['cantmove'] = (ref) =>
    this.#enqueue(ref, async (guest) => {
      const shortage = this.#imageMemoryShortage(guest);
      return bounded([...(shortage === undefined ? [] : [shortage]), ...(await cantMove(guest))]);
    });

  /** A scan changes nothing and can take long, so it does not hold up the guest's other operations. */
  scan: HostOps['scan'] = async (ref) => await scanGuest(this.#guest(ref));

  dropHold: HostOps['dropHold'] = (ref) => this.#enqueueIfRunning(ref, dropHold);

  libraries: HostOps['libraries'] = async (ref) => await listLibraries(this.#guest(ref));

  prepare: HostOps['prepare'] = (ref, ...rest) => this.#enqueue(ref, (guest) => prepareGuest(guest, ...rest));

  link: HostOps['link'] = (ref, to) => this.#enqueue(ref, (guest) => linkGuest(guest, to, this.#send));

  precopy: HostOps['precopy'] = (ref, to) => this.#enqueue(ref, (guest) => precopyGuest(guest, to, this.#send));

  quiet: HostOps['quiet'] = (ref) => this.#enqueue(ref, quiesceGuest);

  dump: HostOps['dump'] = (ref, to) =>
    this.#enqueue(ref, (guest) =>
      dumpGuest(guest, { to, send: this.#send, imageMemoryShortage: () => this.#imageMemoryShortage(guest) }),
    );

  send: HostOps['send'] = (ref, to) => this.#enqueue(ref, (guest) => sendGuest(guest, to, this.#send));

  receiveMemory: ImageReceiver['receiveMemory'] = (ref, sender, token, images) =>
    this.#enqueue(ref, (guest) => receiveMemory(checkSender(guest, sender, token), images, this.#widen));

  /** These streams are stored like the memory of the dump. They have their own names for the sake of fault points. */
  receiveShim = this.receiveMemory;
  receiveRound = this.receiveMemory;

  admit: ImageReceiver['admit'] = async (ref, sender, token) =>
    checkSender(this.#guest(ref), sender, token).stop.signal;

  receive: ImageReceiver['receive'] = (ref, sender, token, images) =>
    this.#enqueue(ref, (guest) => receiveRest(checkSender(guest, sender, token), images, this.#widen));

  restore: HostOps['restore'] = (ref, spec, token, record) =>
    this.#enqueue(ref, (guest) => {
      assignCpus(guest, spec, this.all());
      return restoreGuest(guest, spec, token, record);
    });

  go: HostOps['go'] = (ref) => this.#enqueue(ref, activateGuest);

  async resume(ref: GuestRef): Promise<void> {
    this.#guests.get(keyOf(ref))?.interrupt('the migration was aborted');
    await this.#enqueue(ref, resumeGuest);
  }

  signal: HostOps['signal'] = (ref, ...rest) => this.#enqueueIfRunning(ref, (guest) => signalGuest(guest, ...rest));

  nice: HostOps['nice'] = (ref, nice) =>
    this.#enqueueIfRunning(ref, (guest) => {
      guest.cgroup.renice(guest.niceHere(nice));
      // Each thread has its own nice value. Threads that have exited in the meantime are skipped.
      for (const thread of guest.cgroup.threads()) if (existsSync(`/proc/${thread}`)) os.setPriority(thread, nice);
      guest.update({ spec: { ...guest.spec, nice } });
    });

  /** Takes effect at once, without waiting for the guest's current operation. */
  async steer(ref: GuestRef, traits: JobTraits): Promise<void> {
    const guest = this.#guest(ref);
    guest.update({ spec: { ...guest.spec, traits } });
  }

  async discard(ref: GuestRef, lane?: LaneOffer): Promise<GuestExit> {
    const endedBecause = this.endedOrphans.causeOf(ref);
    return { ...(await this.#discard(ref, lane)), ...(endedBecause !== undefined && { endedBecause }) };
  }

  async #discard(ref: GuestRef, lane: LaneOffer | undefined): Promise<GuestExit> {
    const guest = this.#guests.get(keyOf(ref));
    if (!guest || guest.ref.home !== ref.home) return await this.#lanes.discard(ref).then(() => ({}));
    const exit = exitOf(guest);
    const { state, target } = guest.record;
    const isAlive = state === 'running' && guest.cgroup.pids().length > 1;
    if (isAlive) this.#killed.add(guest);
    guest.interrupt('the job was discarded');
    if (isAlive) await flushKilled(guest);
    // A restore that waits for a lock blocks the queue until its processes are killed.
    guest.cgroup.killNow();
    let isLaneKept = false;
    await guest.queue.run(async () => {
      await guest.remove(lane && (() => (isLaneKept = this.#keepLane(guest, lane))));
      // Its last writes must arrive before its next copy starts. One that has failed no longer matters.
      if (this.#killed.has(guest)) await forgetKilled(guest).catch(() => {});
      this.#guests.delete(keyOf(ref));
    });
    if (guest.record.cpus !== undefined) spreadCpus(this.all());
    if (state === 'dumped') guest.reportMove(guest.context.self, target);
    return isLaneKept ? { ...exit, isLaneKept } : exit;
  }

  #keepLane(guest: Guest, offer: LaneOffer): boolean {
    const isTaken = this.#withLanes().some(({ ref, record }) => ref.id === offer.id || record.laneId === offer.id);
    return (
      !isTaken && !this.#killed.has(guest) && this.#rules.accepts(guest.ref.home) && this.#lanes.keep(guest, offer)
    );
  }

  #withLanes(): Guest[] {
    return [...this.#guests.values(), ...this.#lanes.guests()];
  }

  /** Closes the lanes that wait for a job. */
  closeLanes(): Promise<void> {
    return this.#lanes.closeAll();
  }

  all(): Guest[] {
    return [...this.#guests.values()];
  }

  /** Discards all guests concurrently and ignores failures. It is used when this member leaves. */
  async discardAll(): Promise<void> {
    await Promise.allSettled([...this.#guests.values()].map(({ ref }) => this.discard(ref)));
    await this.closeLanes();
  }

  async list(): Promise<readonly GuestView[]> {
    const now = this.#context.clock.now();
    const listed = this.all().filter(({ ref }) => this.endedOrphans.causeOf(ref) === undefined);
    return listed.map((guest) => this.#views.of(guest, now));
  }

  #sharedAddress({ home }: GuestRef, { address }: Reservation): string | undefined {
    const claims = this.all()
      .filter(({ isUnkillable }) => !isUnkillable)
      .map(({ ref, record }) => ({ home: ref.home, address: record.want.address }));
    return sharesAddress({ home, address }, claims) ? 'a job of another home has its address here' : undefined;
  }

  #imageMemoryShortage(guest: Guest): Obstacle | undefined {
    return this.#rules.imageMemoryShortage(guest.cgroup.sharedBytes, this.#promised());
  }

  /** Returns the bytes that are reserved and not used yet. */
  #promised(): number {
    return [...this.#guests.values()].reduce((sum, { promisedBytes }) => sum + promisedBytes, 0);
  }

  /**
   * Runs an operation that needs a running guest. It fails at once during a migration instead of queueing behind the
   * steps, because a caller that timed out could not know whether the operation took effect.
   */
  async #enqueueIfRunning(ref: GuestRef, work: (guest: Guest) => void): Promise<void> {
    this.#guest(ref).life.checkRunning();
    await this.#enqueue(ref, async (guest) => {
      guest.life.checkRunning();
      work(guest);
    });
  }

  #enqueue<T>(ref: GuestRef, work: (guest: Guest) => Promise<T>): Promise<T> {
    const guest = this.#guest(ref);
    return guest.queue.run(() => work(guest));
  }

  #guest(ref: GuestRef): Guest {
    const cause = this.endedOrphans.causeOf(ref);
    if (cause !== undefined) throw new PlumpError('PLUMP_REFUSED', `it has ended the job, because ${cause}`);
    const guest = this.#guests.get(keyOf(ref));
    if (!guest || guest.ref.home !== ref.home)
      throw new PlumpError('PLUMP_REFUSED', `job ${ref.id} generation ${ref.generation} is not on this host`);
    return guest;
  }
}

function checkSender(guest: Guest, sender: string, token: string): Guest {
  const { want } = guest.record;
  if (want.token === token && want.source === sender) return guest;
  throw new PlumpError(
    'PLUMP_REFUSED',
    `the images from ${sender} do not match the reservation of job ${guest.ref.id}`,
  );
}

function keyOf({ id, generation }: GuestRef): string {
  return `${id}-${generation}`;
}
