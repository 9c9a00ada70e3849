// An in-memory host for a MoveRoom. Its guests have the real host's GuestLife, and it can inject failures.
// Its operations are not queued, so a step asks for admission again after it has waited.
import os from 'node:os';
import { obstacle } from '#runtime/common/model/obstacles/obstacle.ts';
import { sleep } from '#runtime/common/base/clock.ts';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { isAbandoned } from '#runtime/jobs/host/core/abandoned.ts';
import type {
  DumpRecord,
  GuestExit,
  GuestRef,
  GuestView,
  ImageTarget,
  LaneOffer,
  PrecopyRecord,
  Reservation,
} from '#runtime/common/model/job/guest.ts';
import type { HostOps } from '#runtime/common/model/job/guest-ops.ts';
import type { Finding } from '#runtime/common/model/cpu/cpu-rules.ts';
import type { JobSpec, JobTraits } from '#runtime/common/model/job/job-spec.ts';
import { type HostFault, type HostWorld, key, refused } from './host-world.ts';
import { type MemoryGuest, type MemoryImage, reservedGuest } from './memory-guest.ts';
import { MemoryLanes } from './memory-lanes.ts';

/** What a killed agent waits for. */
export const NEVER = new Promise<never>(() => {});

/** The memory use of every program. */
const USED_BYTES = 1000;
/** Larger than the memory use, because shared pages appear in the image of each task. */
const IMAGE_BYTES = 32 * 2 ** 20;
const { SIGKILL, SIGSTOP, SIGCONT } = os.constants.signals;
const STEP_MS = 100;
/** The timeout after which a hanging operation is killed. */
const WATCHDOG_MS = 60_000;
const SLOW_MS = 200_000;

export class MemoryHost implements HostOps {
  /** What a scan finds in every guest. */
  code: readonly Finding[] = [];
  readonly name: string;
  readonly overlay: string;
  readonly guests = new Map<string, MemoryGuest>();
  readonly lanes: MemoryLanes;
  readonly #world: HostWorld;
  /** Incremented when the agent is killed, so that its pending operations never return. */
  epoch = 0;
  /** The pending faults. Each is injected once. */
  readonly faults: HostFault[] = [];
  /** The files that its guests have open. */
  held: readonly string[] = [];
  /** The number of rounds after which the stop rule ends a pre-copy, and the size of the copy on the target. */
  precopies = { rounds: 1, imageBytes: USED_BYTES };
  /** If true, guests are runnable but get no CPU time. */
  starves = false;
  /** The balancer's reservation id in each `reserve` call. */
  readonly promised: (number | undefined)[] = [];

  constructor(name: string, overlay: string, world: HostWorld) {
    this.name = name;
    this.overlay = overlay;
    this.#world = world;
    this.lanes = new MemoryLanes(world.clock, () => this.epoch);
  }

  async reserve(
    ref: GuestRef,
    want: Pick<Reservation, 'token' | 'uid' | 'imageBytes' | 'reservationId'>,
  ): Promise<void> {
    this.promised.push(want.reservationId);
    await this.#work('reserve');
    this.lanes.take(ref);
    const { clock } = this.#world;
    const existing = this.guests.get(key(ref));
    if (existing?.life.awaitsImages && existing.token === want.token)
      Object.assign(existing, { imageBytes: want.imageBytes, since: clock.now() });
    if (!existing) this.guests.set(key(ref), reservedGuest(ref, want, clock.now()));
  }

  /** A launched program survives an agent restart. The next agent finds it and does not start it again. */
  async start(ref: GuestRef, spec: JobSpec): Promise<{ exec?: number; text?: string }> {
    const guest = this.#guest(ref);
    const { files, locks } = this.#world;
    const isMissing = spec.argv[0] === 'missing';
    if (guest.life.admit('start') === 'begins') guest.life.beginStart(spec);
    await this.#work(
      'start',
      () => guest.state === 'starting' && !guest.runs && !isMissing && this.#launch(guest, spec),
    );
    if (this.#guest(ref).life.admit('start') === 'begins') {
      if (isMissing) guest.life.failExec({ exec: 2, text: 'missing: no such file' });
      else guest.life.started(undefined);
    }
    if (locks && guest.state === 'running') files.lock(this.overlay, ref);
    return guest.started ?? {};
  }

  #launch(guest: MemoryGuest, spec: JobSpec): void {
    if (this.guests.get(key(guest.ref)) !== guest) return;
    this.#world.files.begin(guest.ref.id);
    Object.assign(guest, { runs: true, spec });
  }

  async cantmove(ref: GuestRef) {
    const { spec } = this.#guest(ref);
    await this.#work('cantmove', undefined, 0);
    return spec?.argv[0] === 'io_uring' ? [obstacle('kernel-object', { name: 'io_uring' })] : [];
  }

  scan: HostOps['scan'] = async (ref) => (this.#guest(ref), await this.#work('scan'), this.code);

  dropHold: HostOps['dropHold'] = async (ref) => void delete this.#guest(ref).hold;

  libraries: HostOps['libraries'] = async (ref) => (this.#guest(ref), []);

  async prepare(ref: GuestRef): Promise<void> {
    this.#guest(ref);
    await this.#work('prepare');
    const guest = this.#guest(ref);
    if (guest.life.admit('prepare') === 'begins') guest.life.beginReceiving();
  }

  link(ref: GuestRef, to: ImageTarget): Promise<PrecopyRecord> {
    return this.precopy(ref, to);
  }

  async precopy(ref: GuestRef, to: ImageTarget): Promise<PrecopyRecord> {
    const { generation, token, rounds = 0 } = to;
    this.#guest(ref);
    const step = rounds === 0 ? 'link' : 'precopy';
    await this.#work(step);
    this.#guest(ref).life.admit(step);
    await this.#carry(to, undefined, async (host) => {
      if (host.#guest({ ...ref, generation }).token !== token) throw refused('a wrong token');
      await host.#work(rounds === 0 ? 'receiveShim' : 'receiveRound');
      const target = host.#guest({ ...ref, generation });
      target.rounds = Math.max(rounds, target.rounds ?? 0);
    });
    return { more: rounds < this.precopies.rounds, imageBytes: this.precopies.imageBytes };
  }

  async quiet(ref: GuestRef): Promise<{ stopped: number[] }> {
    const guest = this.#guest(ref);
    await this.#work('quiet');
    if (this.#guest(ref).life.admit('quiet') === 'begins') guest.life.quiesce([]);
    return { stopped: [] };
  }

  async dump(ref: GuestRef, to: ImageTarget): Promise<DumpRecord> {
    const guest = this.#guest(ref);
    const dump: DumpRecord = {
      quiet: { stopped: [] },
      bytes: IMAGE_BYTES,
      frozenMs: 5,
      ...(to.adapt && { isAdapted: true }),
      tasks: [{ pid: 1, name: 'awk', stopped: false, files: this.held }],
    };
    if (guest.life.admit('dump') === 'begins') guest.life.beginDump();
    await this.#work('dump');
    if (this.#guest(ref).life.admit('dump') === 'done') return dump;
    await this.#carry(to, undefined, (host) => host.#receiveMemory({ ...ref, generation: to.generation }, to));
    if (this.#guest(ref).life.admit('dump') === 'done') return dump;
    guest.life.dumped(dump, to.checkpoint ? undefined : to.overlay);
    guest.image = { memory: guest.memory, heard: guest.heard, stopped: guest.stopped };
    guest.runs = false;
    return dump;
  }

  async send(ref: GuestRef, to: ImageTarget): Promise<void> {
    const { image, life } = this.#guest(ref);
    life.admit('send');
    await this.#work('send');
    if (image === undefined) throw refused('there are no images');
    await this.#carry(to, image, (host) => host.#receive({ ...ref, generation: to.generation }, to.token, image));
    this.#guest(ref);
  }

  #carry(to: ImageTarget, image: MemoryImage | undefined, deliver: (host: MemoryHost) => Promise<void>): Promise<void> {
    return this.#world.carry(
      this.overlay,
      to.overlay,
      to.checkpoint ? async () => this.#world.save(to.token, image) : deliver,
    );
  }

  async receiveCheckpoint(ref: GuestRef, to: ImageTarget, image: MemoryImage): Promise<void> {
    await this.#receive(ref, to.token, image);
    this.#guest(ref).isRewound = true;
  }

  async #receiveMemory(ref: GuestRef, { token, rounds = 0 }: ImageTarget): Promise<void> {
    const target = this.#guest(ref);
    if (target.token !== token) throw refused('a wrong token');
    if (rounds > (target.rounds ?? 0)) throw refused('the dump builds on a round that has not arrived');
    if (target.life.admit('prepare') === 'begins') target.life.beginReceiving();
    await this.#work('receiveMemory');
    this.#guest(ref);
  }

  async #receive(ref: GuestRef, token: string, image: MemoryImage): Promise<void> {
    const target = this.#guest(ref);
    if (target.token !== token) throw refused('a wrong token');
    target.life.admit('receive');
    if (target.imageBytes < IMAGE_BYTES) throw refused('the images exceed the reservation');
    await this.#work('receive');
    Object.assign(this.#guest(ref), { image });
  }

  async restore(ref: GuestRef, spec: JobSpec, _token: string, dump: DumpRecord): Promise<void> {
    const guest = this.#guest(ref);
    if (guest.life.admit('restore') === 'begins' && guest.image) guest.life.beginRestore(spec, dump);
    await this.#work('restore');
    if (this.#guest(ref).life.admit('restore') === 'done') return;
    if (guest.image === undefined) throw refused('there are no images');
    if (guest.image.isUnusable) throw refused('CRIU cannot restore the job');
    guest.spec = spec;
    Object.assign(guest, guest.image);
    if (this.#world.locks && guest.isTrial !== true) await this.#takeLock(ref, guest.isRewound === true);
    this.#guest(ref).life.restored();
  }

  /** A migrating job shares its lock with the source, and a resumed one waits for it. */
  async #takeLock(ref: GuestRef, waits: boolean): Promise<void> {
    for (let waited = 0; waited < WATCHDOG_MS; waited += STEP_MS) {
      this.#guest(ref);
      if (!waits || this.#world.files.isFree(ref)) return this.#world.files.lock(this.overlay, ref);
      const { epoch } = this;
      await sleep(this.#world.clock, STEP_MS);
      if (this.epoch !== epoch) await NEVER;
    }
    throw new PlumpError('PLUMP_TIMEOUT', 'its lock is held by somebody');
  }

  async go(ref: GuestRef): Promise<void> {
    const guest = this.#guest(ref);
    await this.#work('go');
    if (this.#guest(ref).life.admit('go') === 'done') return;
    if (guest.isRewound) this.#world.files.rewind(ref.id, guest.memory);
    guest.life.go();
    Object.assign(guest, { runs: !guest.stopped, image: undefined });
  }

  async resume(ref: GuestRef): Promise<void> {
    const guest = this.#guest(ref);
    await this.#work('resume');
    if (this.#guest(ref).life.admit('resume') === 'done') return;
    if (this.#world.locks) this.#world.files.lock(this.overlay, ref);
    guest.life.resume();
    Object.assign(guest, { runs: !guest.stopped, image: undefined });
  }

  async discard(ref: GuestRef, lane?: LaneOffer): Promise<GuestExit> {
    await this.#work('discard', undefined, 0);
    const guest = this.guests.get(key(ref));
    if (guest !== undefined) guest.runs = false;
    this.guests.delete(key(ref));
    this.#world.files.unlock(this.overlay, ref);
    await sleep(this.#world.clock, STEP_MS);
    return this.lanes.discarded(ref, guest, lane);
  }

  /** As in the kernel, SIGCONT continues any stopped task, even one that should stay stopped. */
  async signal(ref: GuestRef, signal: number, token: string): Promise<void> {
    const guest = this.#guest(ref);
    guest.life.checkRunning();
    await this.#work('signal', undefined, 0);
    if (guest.given.has(token)) return;
    guest.given.add(token);
    guest.heard = [...guest.heard, signal];
    if (signal === SIGSTOP || signal === SIGCONT) guest.stopped = signal === SIGSTOP;
    if (signal === SIGKILL) guest.life.end();
    guest.runs = !guest.stopped && signal !== SIGKILL;
  }

  nice: HostOps['nice'] = async (ref) => this.#guest(ref).life.checkRunning();

  async steer(ref: GuestRef, traits: JobTraits): Promise<void> {
    const guest = this.#guest(ref);
    if (guest.spec !== undefined) guest.spec = { ...guest.spec, traits };
  }

  async list(): Promise<readonly GuestView[]> {
    await this.#work('list', undefined, 0);
    const usage = { command: 'awk', tasks: 1, memoryBytes: USED_BYTES, imageBytes: USED_BYTES };
    const now = this.#world.clock.now();
    // Each guest gets half a CPU, or nothing on a starving host.
    const cpu = (since: number) =>
      this.starves ? { cpuMs: 10, waitedMs: now } : { cpuMs: (now - since) / 2, waitedMs: 0 };
    return [...this.guests.values()].map(({ ref, uid, state, since, hold, usage: used, ignoredSignals }) => ({
      ...(ignoredSignals && { ignoredSignals }),
      ...(used && { usage: used }),
      ...(hold && { hold }),
      ref,
      uid,
      state,
      ...usage,
      ...cpu(since),
    }));
  }

  /** Discards abandoned guests, and returns those that have exited. */
  async tidy(homeSilentMs: (home: string) => number): Promise<readonly GuestRef[]> {
    const ended: GuestRef[] = [];
    for (const { ref, spec, state, since, started } of this.guests.values()) {
      const heldMs = this.#world.clock.now() - since;
      if (state === 'over' && started?.exec === undefined) ended.push(ref);
      const abandoned = isAbandoned({ state, orphanMs: spec?.orphanMs, heldMs, homeSilentMs: homeSilentMs(ref.home) });
      if (abandoned) await this.discard(ref);
    }
    return ended;
  }

  async discardAll(): Promise<void> {
    for (const { ref } of this.guests.values()) await this.discard(ref);
  }

  /** Loses all guests, as in a power failure. */
  lose(): void {
    for (const guest of this.guests.values()) guest.runs = false;
    this.guests.clear();
  }

  #guest(ref: GuestRef): MemoryGuest {
    const guest = this.guests.get(key(ref));
    if (guest === undefined) throw refused('no such guest');
    return guest;
  }

  /** Simulates an operation's duration and faults. @param done its effect, which happens even if the agent is killed */
  async #work(operation: HostFault['on'], done: () => unknown = () => {}, ms = STEP_MS): Promise<void> {
    const { clock } = this.#world;
    const { epoch } = this;
    const at = this.faults.findIndex(({ on }) => on === operation);
    const fault = at < 0 ? undefined : this.faults.splice(at, 1)[0]?.what;
    const slow = fault === 'is slow';
    await sleep(clock, slow ? SLOW_MS : fault === 'hangs' ? WATCHDOG_MS : ms);
    if (fault === undefined || slow) done();
    if (this.epoch !== epoch) await NEVER;
    if (fault === 'is refused') throw refused(`${operation} is refused`);
    if (fault === 'has no room') throw new PlumpError('PLUMP_DISK', `no room for ${operation}`);
    if (fault !== undefined && !slow) throw new PlumpError('PLUMP_TOOL', `${operation} ${fault}`);
  }
}
