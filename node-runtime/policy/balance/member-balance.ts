// Connects the pure balancer to a real member: measures the machine, carries the datagrams, and asks the homes of
// jobs to migrate them.
import { hostReserveMB } from '../../common/model/member/memory-reserve.ts';
import { messageOf } from '../../common/base/errors.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import type { BalanceHost } from './core/balance-host.ts';
import { Balancer } from './core/balancer.ts';
import type { JobFacts } from './core/offload/job-choice.ts';
import { JobMeters } from './core/load/job-meters.ts';
import { CLOSED_KNOBS, type Knobs } from './core/knobs.ts';
import { MemoryGrowth } from './core/offload/memory-growth.ts';
import { type MemoryState, shortMemory } from './core/offload/memory-pressure.ts';
import type { MoveCost } from './core/offload/move-cost.ts';
import { figuresIn } from './core/load/node-load.ts';
import { BALANCE } from './core/settings.ts';
import type { CpuSlot, ReservedPlacement, HomeBalance, SlotRequest } from '../../jobs/home/core/home-deps.ts';
import { shareOf } from '../../jobs/job/core/fair-share.ts';
import type { Job } from '../../jobs/job/core/job.ts';
import type { OffloadRequest, OffloadResult, GuestRef, Reservation } from '../../common/model/job/guest.ts';
import type { LoadFigures } from '../../common/model/member/load-figures.ts';
import { type AskReason, FIELD, type Handle, type LoadMessage } from '../../common/model/member/load-message.ts';
import type { CoreLayout } from '../../common/model/cpu/speed.ts';
import { decodeLoad, encodeLoad } from './wire/datagram.ts';
import { Arrivals } from './arrivals.ts';
import { awaitSlot } from './await-slot.ts';
import { jobForFiles, withFilesHold } from './follow-files.ts';
import { type GuestReading, guestKey, withExpectedUse } from './guest-readings.ts';
import { type LocalJob, localJob } from './local-job.ts';
import type { MemberBalanceDeps } from './member-balance-deps.ts';
import { MemberBook } from './member-book.ts';
import { settingsOf } from './member-settings.ts';
import { newJobFacts } from './new-job-facts.ts';
import { PastMoves } from './past-moves.ts';

/** A member's load and the age of that information. */
export interface KnownLoad {
  readonly figures: LoadFigures;
  readonly ageMs: number;
}

/** A job that was placed at home shows up in the readings within this time. */
const PLACED_MS = 10_000;
/** After `expel` the member takes no guests for this long, so that they do not return at once. */
const EXPEL_BLOCK_MS = 60_000;

/** The balancer as the agent runs it. */
export class MemberBalance implements BalanceHost, HomeBalance, Disposable {
  readonly #deps: MemberBalanceDeps;
  readonly #book: MemberBook;
  readonly #meters: JobMeters<GuestReading>;
  readonly #growth = new MemoryGrowth();
  readonly #arrivals = new Arrivals();
  readonly #past: PastMoves;
  readonly #balancer: Balancer;
  /** The jobs that this balancer is offloading, with their memory in MB. */
  readonly #leaving = new Map<string, number>();
  /** Jobs that were just placed at home, and until when they count without showing up in the readings. */
  readonly #placed = new Map<string, number>();
  /** Whether a guest counts by its readings, rather than by its reservation here or on another member. */
  readonly #isMetered = (key: string) => !this.#leaving.has(key) && !this.#arrivals.has(key);
  readonly #shellArrived = () => void (this.#closed || this.#balancer.shellArrived());
  #memory: MemoryState = { somePercent: 0, minutePercent: 0, freeMB: 0, protectedMB: 0, totalMB: 0 };
  #lastReceivedMs = Number.NEGATIVE_INFINITY;
  #blockedUntilMs = Number.NEGATIVE_INFINITY;
  #expelling = 0;
  #closed = false;
  #timer: Disposable;

  constructor(deps: MemberBalanceDeps) {
    this.#deps = deps;
    this.#book = new MemberBook(deps.self);
    this.#meters = new JobMeters(deps.decay);
    this.#past = new PastMoves(deps.clock);
    const { clock, random, firstVersion } = deps;
    const self = this.#book.self;
    this.#balancer = new Balancer({ self, host: this, clock, random, firstVersion, settings: settingsOf(deps) });
    this.#readMachine();
    this.#balancer.setKnobs(this.#knobs());
    this.#timer = clock.after(random() * BALANCE.periodMs, () => this.#tick());
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    this.#timer[Symbol.dispose]();
    this.#balancer[Symbol.dispose]();
    this.#deps.close?.();
  }

  /** Stops granting capacity and advertises that, because this member is about to leave. */
  close(): void {
    this.#closed = true;
    this.#balancer.setKnobs(CLOSED_KNOBS);
  }

  /** Refuses automatic arrivals while `expel` sends all guests away, and for a while afterwards. */
  async keepClear<T>(expel: () => Promise<T>): Promise<T> {
    this.#expelling++;
    if (!this.#closed) this.#balancer.setKnobs(this.#knobs());
    try {
      return await expel();
    } finally {
      this.#expelling--;
      this.#blockedUntilMs = this.#deps.clock.now() + EXPEL_BLOCK_MS;
    }
  }

  /** Handles a datagram from another member. @throws PlumpError PLUMP_PROTOCOL if it is malformed */
  receive(from: string, bytes: Buffer): void {
    const sender = this.#book.at(from);
    if (sender === undefined || sender === this.#book.self) return;
    const message = decodeLoad(bytes, sender, this.#book);
    this.#lastReceivedMs = this.#deps.clock.now();
    this.#balancer.receive(sender, message);
  }

  /** Whether no member has had work for a while. */
  get isIdle(): boolean {
    return this.#balancer.isIdle;
  }

  /** Claims the capacity that this balancer granted for a guest, if any, and then calls the host's `reserve`. */
  reserve(ref: GuestRef, want: Reservation, reserve: () => Promise<void>): Promise<void> {
    const from = this.#book.at(want.source ?? ref.home);
    const { reservationId } = want;
    const claim = () =>
      from === undefined || reservationId === undefined ? undefined : this.#balancer.arriving(from, reservationId);
    const onShell = want.isShell === true && ref.home !== this.#deps.self ? this.#shellArrived : undefined;
    if (reservationId !== undefined) return this.#arrivals.reserve(guestKey(ref), claim, reserve, onShell);
    // From now on the job shows up as a guest. Expire its entry, or a job that ends before the next reading would
    // keep counting.
    const isOwn = ref.home === this.#deps.self && this.#placed.has(ref.id);
    return isOwn ? reserve().then(() => void this.#placed.set(ref.id, this.#deps.clock.now())) : reserve();
  }

  /** Records that a guest ended here or is being removed, which frees its slot. It may be called repeatedly. */
  ended(ref: GuestRef): void {
    const key = guestKey(ref);
    const job = this.jobs().find(({ reading }) => reading.key === key);
    if (job !== undefined) this.#balancer.finished(job);
    if (this.#meters.remove(key, this.#arrivals.left(key)) && !this.#closed) this.#balancer.emptier();
  }

  /** A quiet member knows nothing about the CPUs of the others, so its jobs do not wait. */
  async awaitSlot(request: SlotRequest, signal: AbortSignal): Promise<CpuSlot | undefined> {
    return this.#knobs().quiet ? undefined : await awaitSlot(this.#balancer, this.#book, request, signal);
  }

  /** Places a job of this home that has no slot. Resolves to undefined if the balancer does not know enough. */
  place(job: Job, memoryBytes: number): Promise<ReservedPlacement | undefined> {
    const { clock, self } = this.#deps;
    if (this.#knobs().quiet || clock.now() - this.#lastReceivedMs > BALANCE.maxAgeMs) return Promise.resolve(undefined);
    return new Promise((resolve) =>
      this.#balancer.place(newJobFacts(job, memoryBytes, this.cpus(), this.#book), ({ member, seq, unsure }) => {
        const there = unsure === true ? undefined : this.#overlayOf(member);
        if (there === self) this.#placed.set(job.id, clock.now() + PLACED_MS);
        resolve(there === undefined ? undefined : { member: there, reservationId: seq });
      }),
    );
  }

  /** Returns the load of the member with this overlay address, or undefined if no recent entry is known. */
  loadOf(member: string): KnownLoad | undefined {
    const handle = this.#book.at(member);
    const entry = handle === undefined ? undefined : this.#balancer.entryOf(handle);
    return entry && { figures: figuresIn(entry), ageMs: entry[FIELD.ageMs] as number };
  }

  allows(member: string): boolean {
    const handle = this.#book.at(member);
    return handle === undefined || this.#balancer.allows(handle);
  }

  shareAt(member: string): number | undefined {
    const known = this.loadOf(member);
    return known && shareOf(known.figures);
  }

  starved(by: string): void {
    const handle = this.#book.at(by);
    if (handle !== undefined) this.#balancer.starved(handle);
  }

  startEnded(at: string, done: boolean): void {
    const handle = this.#book.at(at);
    if (handle !== undefined && at !== this.#deps.self) this.#balancer.startEnded(handle, done);
  }

  send(to: Handle, message: LoadMessage): void {
    const overlay = this.#overlayOf(to);
    if (overlay !== undefined) this.#deps.send(overlay, encodeLoad(message, this.#book));
  }

  members(): number {
    return this.#book.count;
  }

  unbalanced(): ReadonlySet<Handle> {
    return this.#book.with32Bit;
  }

  isMember(member: Handle): boolean {
    return this.#book.isMember(member);
  }

  randomMember(): Handle | undefined {
    return this.#book.random(this.#deps.random);
  }

  jobs(): LocalJob[] {
    return this.#localJobs().map(({ reading, weight }) =>
      withFilesHold(localJob(reading, weight, this.#past.cooldownOf(reading.ref), this.#book), this, this.#deps.self),
    );
  }

  jobCount(): number {
    return this.#localJobs().length;
  }

  hasOwnAt(member: Handle): boolean {
    const overlay = this.#overlayOf(member);
    return !this.#closed && overlay !== undefined && this.#deps.hosts().has(overlay);
  }

  work(): number {
    return this.#meters.work(this.#isMetered) + 100 * this.#placed.size;
  }

  blockedWork(): number {
    return this.#meters.blockedWork(this.#isMetered);
  }

  shellDemands(): number[] {
    return this.#arrivals.shells().map((key) => (this.#arrivals.has(key) ? 100 : this.#meters.slotDemand(key)));
  }

  passingWork(): number {
    return this.#meters.transient();
  }

  backgroundWork(): number {
    return this.#meters.background();
  }

  hasReservedCpus(): boolean {
    return this.#meters.all().some(({ reservedCpus }) => reservedCpus !== undefined);
  }

  layout(): CoreLayout | undefined {
    return this.#deps.layout?.();
  }

  cpus(): number {
    return this.#deps.cpus();
  }

  speed(): number {
    return this.#deps.speed();
  }

  freeMB(): number {
    const promised = this.#meters.all().filter(({ key }) => !this.#arrivals.has(key));
    // Every balancer subtracts `spareMB` from this figure, which leaves what host-rules.ts would grant.
    const reserveMB = hostReserveMB(this.#memory.totalMB) - BALANCE.spareMB;
    return this.#memory.freeMB - reserveMB - promised.reduce((sum, { promisedMB }) => sum + promisedMB, 0);
  }

  shortMB(): number {
    const { freeMB, totalMB } = this.#memory;
    return Math.max(shortMemory(this.#memory, BALANCE), this.#growth.outgrownMB(freeMB, totalMB));
  }

  moveCost(): MoveCost {
    return this.#past.costAt(this.speed());
  }

  readonly slowLinkMBs = (member: Handle): number | undefined => this.#book.slowLinkMBs(member);

  outgoing(): { readonly count: number; readonly memoryMB: number } {
    return { count: this.#leaving.size, memoryMB: [...this.#leaving.values()].reduce((sum, mb) => sum + mb, 0) };
  }

  move(job: JobFacts, to: Handle, seq: number, reason: AskReason): void {
    const { reading } = job as LocalJob;
    const overlay = this.#overlayOf(to);
    if (overlay === undefined || this.#closed) return this.#balancer.moveRefused(to, seq);
    const why = reason === 'memory' || reason === 'leave' ? reason : 'load';
    void this.#requestOffload(reading, { to: overlay, reservationId: seq, why }).then(({ outcome, begun }) => {
      if (this.#closed) return;
      if (outcome === 'moved' || outcome === 'failed') this.#balancer.moveEnded(to, outcome === 'moved');
      else this.#balancer.moveRefused(to, begun ? undefined : seq);
    });
  }

  /** Asks the job's home to migrate it, and waits for the result. */
  async #requestOffload({ ref, key, memoryMB }: GuestReading, place: OffloadRequest): Promise<OffloadResult> {
    const { clock, homeOf, log } = this.#deps;
    const begun = clock.now();
    this.#leaving.set(key, memoryMB);
    let result: OffloadResult;
    try {
      result = await homeOf(ref.home).giveAway(ref, place);
    } catch (error) {
      result = { outcome: 'stays', text: messageOf(error) };
    }
    this.#leaving.delete(key);
    if (result.outcome === 'moved') {
      this.#past.succeeded(ref, place, (clock.now() - begun) / 1000, memoryMB, result.stillMs);
      this.#meters.remove(key);
      return result;
    }
    log.debug('the balancer could not migrate a job', { job: ref.id, why: result.text ?? result.outcome });
    return { ...result, outcome: this.#past.failed(ref, place, result.outcome, this.#book.at(place.to)) };
  }

  #localJobs() {
    return this.#meters.running().filter(({ reading }) => !this.#leaving.has(reading.key));
  }

  #overlayOf(member: Handle): string | undefined {
    return member === this.#book.self ? this.#deps.self : this.#book.viewOf(member)?.overlay;
  }

  #tick(): void {
    const { clock } = this.#deps;
    this.#timer = pollAfter(clock, BALANCE.periodMs, () => this.#tick(), { evenAtRest: true });
    try {
      if (clock.isResting?.() !== true || this.#balancer.gossipsNext) this.#readMachine();
      if (!this.#closed) this.#balancer.setKnobs(this.#knobs());
      if (!this.#closed && this.#meters.all().some(({ files }) => files?.length)) this.#followFiles();
      this.#balancer.tick();
    } catch (error) {
      this.#deps.log.warn('a balancer tick failed', { error: messageOf(error) });
    }
  }

  #followFiles(): void {
    const { self, clock } = this.#deps;
    const found = jobForFiles(this, { self, book: this.#book, knobs: this.#knobs(), now: clock.now() });
    if (found !== undefined) void this.#requestOffload(found.job.reading, { to: found.to, why: 'files' });
  }

  #knobs(): Knobs {
    const knobs = this.#deps.knobs();
    const isClear = this.#expelling > 0 || this.#deps.clock.now() < this.#blockedUntilMs;
    return isClear ? { ...knobs, block: true } : knobs;
  }

  /** Reads the member list and the state of this machine. */
  #readMachine(): void {
    const { clock, read, members } = this.#deps;
    for (const member of this.#book.update(members())) this.#balancer.gone(member);
    const now = clock.now();
    const { cpu, memory, guests } = read();
    this.#memory = memory;
    this.#meters.update(
      now,
      guests.map((guest) => withExpectedUse(guest, now, this.cpus())),
      cpu,
    );
    // The guests of other homes are held when they outgrow this member (policy/pools/core/memory-guard.ts).
    this.#growth.update(
      now,
      guests.filter(({ ref }) => ref.home === this.#deps.self),
    );
    const there = new Map(guests.map((guest) => [guest.key, guest]));
    this.#arrivals.settle(there, (guest) => guest.coming || (guest.runs && !this.#meters.isMeasured(guest.key)));
    for (const [id, until] of this.#placed)
      if (until <= now || guests.some(({ ref }) => ref.id === id && ref.home === this.#deps.self))
        this.#placed.delete(id);
  }
}
