// One copy of a job on its host: its persistent record, cgroup, network and relay entry.
import { mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { Clock } from '../../common/base/clock.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { writeError } from '../../common/base/write-error.ts';
import type { Log } from '../../common/base/log.ts';
import { SerialQueue } from '../../common/base/serial-queue.ts';
import { HeldCriu } from '../../system/criu/held-criu.ts';
import type { GuestRef, ImageTarget, Reservation } from '../../common/model/job/guest.ts';
import { type GuestPaths, guestPaths } from '../../common/model/job/guest-paths.ts';
import { type JobSpec, MAX_TASKS } from '../../common/model/job/job-spec.ts';
import { type CgroupLimits, GuestCgroup } from './linux/guest-cgroup.ts';
import { removeMounts, usedBytes } from './linux/guest-dev.ts';
import { PageTables } from './linux/page-tables.ts';
import { isVeth, type JobLinkNames, jobLinkNames, type JobLinks } from '../job/linux/job-links.ts';
import { redirectNameLookups } from '../job/linux/job-names.ts';
import type { OverlayFirewall } from '../../network/overlay/linux/overlay-firewall.ts';
import { removeFile } from '../../system/linux/files/remove-file.ts';
import { replaceFile } from '../../system/linux/files/replace-file.ts';
import { saveState } from '../../system/linux/files/state-file.ts';
import type { CheckpointBase } from './source/checkpoint-base.ts';
import { Departure } from './source/departure.ts';
import type { FileClients } from './files/file-clients.ts';
import { ARRIVING_STATES, GuestLife } from './core/guest-life.ts';
import type { GuestRecord } from './core/guest-record.ts';
import { Restraint } from './resources/restraint.ts';
import { Runner } from './lanes/runner.ts';
import { killGuard } from './guard/guard-state.ts';

/** What all guests of a host share. */
export interface HostContext {
  /** Overlay address of this member. */
  readonly self: string;
  readonly cgroups: string;
  readonly links: JobLinks;
  readonly gate: OverlayFirewall;
  readonly clients: FileClients;
  /** Returns the CRIU binary to run. */
  criu(): string;
  criuVersion(): string | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** Called when a guest has migrated to or from this member. */
  moved?(move: GuestMove): void;
  /** Returns the CPU limit of all guests of other homes together, where 100 is one CPU, if there is one. */
  guestCpuPercent?(): number | undefined;
}

/** A migration as a host sees it. Members are given by their overlay addresses. */
export interface GuestMove {
  readonly home: string;
  /** The job's PID, which is the same at home and inside the job. */
  readonly pid: number;
  readonly from: string;
  readonly to: string;
}

/** The timeout for killed tasks. A task that waits for home's files exits only after home answers or fences it. */
const KILL_TIMEOUT_MS = 10_000;

/** Holds a guest's state, and creates and removes the kernel resources around it. */
export class Guest {
  readonly ref: GuestRef;
  readonly context: HostContext;
  readonly paths: GuestPaths;
  readonly names: JobLinkNames;
  readonly cgroup: GuestCgroup;
  readonly restraint: Restraint;
  readonly criu: HeldCriu;
  /** The only way to change the guest's state. */
  readonly life: GuestLife;
  /** Serialises the operations on this guest. */
  readonly queue = new SerialQueue();
  /** The restore, once it has begun. */
  restoring: Promise<void> | undefined;
  /** Aborts the current operation. */
  stop = new AbortController();
  /** The clock time at which the reservation was made or renewed or, once the guest runs, at which it began here. */
  since: number;
  /** The migration away from this host, once it has begun. */
  departure: Departure | undefined;
  /** A migration with pre-copied memory was aborted. In case that was the cause, the next ones use a full dump. */
  hasFailedPrecopy = false;
  readonly pageTables = new PageTables();
  /** What the next checkpoint can build on. */
  base: CheckpointBase | undefined;
  readonly runner: Runner;
  /** Describes the sandbox that waits for the guest's program, if there is one. */
  sandboxShape: string | undefined;
  /** Set while the guest's network is fit for another job. A migration leaves CRIU's rules in it. */
  mayLeaveLane = false;
  #record: GuestRecord;
  #removed = false;
  #isLanePassedOn = false;
  #isUnkillable = false;
  #isSaved = true;

  constructor(context: HostContext, record: GuestRecord, runner = new Runner()) {
    const { id, generation } = record.ref;
    this.context = context;
    this.ref = record.ref;
    this.paths = guestPaths(record.ref);
    this.names = jobLinkNames(record.laneId ?? id, generation);
    this.runner = runner;
    this.cgroup = new GuestCgroup(context.cgroups, `${id}-${generation}`);
    this.restraint = new Restraint(this, this.atHome ? undefined : context.guestCpuPercent?.());
    this.criu = new HeldCriu(context.clock);
    this.#record = record;
    this.life = new GuestLife(record, (change) => this.#change(change));
    this.since = context.clock.now();
  }

  get record(): GuestRecord {
    return this.#record;
  }

  get spec(): JobSpec {
    if (!this.#record.spec)
      throw new PlumpError('PLUMP_REFUSED', `job ${this.ref.id} has not arrived on this host yet`);
    return this.#record.spec;
  }

  /** Reserved memory that the guest does not use yet: the reservation until it runs, then the rest of `run --mem`. */
  get promisedBytes(): number {
    const { state, want, spec } = this.#record;
    if (this.life.awaitsImages)
      return (
        want.memoryBytes + Math.max(0, want.imageBytes - (state === 'reserved' ? 0 : usedBytes(this.paths.images)))
      );
    if (ARRIVING_STATES.includes(state)) return Math.max(0, want.memoryBytes - this.cgroup.memoryBytes);
    const maxBytes = state === 'running' ? spec?.limits.memoryBytes : undefined;
    return maxBytes === undefined ? 0 : Math.max(0, maxBytes - this.cgroup.memoryBytes);
  }

  /** True if the guest was killed, but some of its tasks are still blocked on a home that does not answer. */
  get isUnkillable(): boolean {
    return this.#isUnkillable;
  }

  /** True if the guest only tests a checkpoint. It never runs, and its job may be on this host as well. */
  get isTrial(): boolean {
    return this.#record.want.isTrial === true;
  }

  /** True if this member is the guest's home. */
  get atHome(): boolean {
    return this.ref.home === this.context.self;
  }

  /** Away from home the nice value is at least 0, so that a guest never takes priority over its host's programs. */
  niceHere(nice: number): number {
    return this.atHome ? nice : Math.max(this.restraint.minNice, nice);
  }

  /** The limits that home has set, tightened by this host's own. */
  get limits(): CgroupLimits {
    const { nice } = this.spec;
    // A trial also keeps the job's deleted files in memory, which a real copy has on home's disk.
    const limits: JobSpec['limits'] = this.isTrial ? {} : this.spec.limits;
    const tasks = Math.min(limits.tasks ?? MAX_TASKS, MAX_TASKS);
    return { ...limits, ...this.restraint.cpuLimit(limits.cpuPercent), tasks, nice: this.niceHere(nice) };
  }

  /** The job's IP address, or undefined if it uses its home's network. */
  get address(): string | undefined {
    const { network } = this.spec;
    return network === 'host' ? undefined : network.address;
  }

  /** Reports a migration, unless this member is the home, which publishes its own events. */
  reportMove(from: string | undefined, to: string | undefined): void {
    if (this.atHome || from === undefined || to === undefined) return;
    this.context.moved?.({ home: this.ref.home, pid: this.spec.pid, from, to });
  }

  departureTo({ token }: ImageTarget): Departure {
    if (this.departure?.token !== token) this.departure = new Departure(token);
    return this.departure;
  }

  abandonDeparture(): void {
    this.hasFailedPrecopy ||= this.departure?.isIncremental === true;
    this.departure = undefined;
  }

  /** Aborts the current operation. Later operations are not affected. */
  interrupt(reason: string): void {
    this.stop.abort(new PlumpError('PLUMP_REFUSED', reason));
    this.stop = new AbortController();
    void this.criu.cancel();
  }

  /** Saves the first record, and leaves nothing behind if that fails. @throws PlumpError PLUMP_DISK, PLUMP_SYSTEM */
  begin(): void {
    try {
      this.#save();
    } catch (error) {
      rmSync(this.paths.folder, { recursive: true, force: true });
      throw error;
    }
  }

  /** Gives a guest whose lane waits for it the reservation of its job. */
  enterLane(want: Reservation): void {
    this.#record = { ...this.#record, want, token: want.token };
    this.since = this.context.clock.now();
  }

  /** Changes the record and saves it for the next agent. A late change to a removed guest is not saved. */
  update(change: Partial<GuestRecord> & { readonly state?: never }): void {
    this.#change(change);
  }

  #change(change: Partial<GuestRecord>): void {
    if (change.state === 'running' && ARRIVING_STATES.includes(this.#record.state))
      this.since = this.context.clock.now();
    this.#record = { ...this.#record, ...change };
    if (!this.#removed) this.#save();
  }

  #save(): void {
    this.#isSaved = false;
    try {
      if (this.#record.laneId === undefined) mkdirSync(this.paths.folder, { recursive: true, mode: 0o700 });
      saveState(this.paths.record, this.#record);
      this.#isSaved = true;
    } catch (cause) {
      throw writeError('the record of a guest', this.paths.folder, cause);
    }
  }

  /** Saves the record if the last save failed, for example because the file system was full. */
  retrySave(): void {
    if (this.#isSaved || this.#removed) return;
    try {
      this.#save();
    } catch {
      // The next poll retries.
    }
  }

  /** Adds the relay entry that admits home's relay. At home the local relay uses it to reach the shim directly. */
  openRelay(): void {
    const { home, generation } = this.ref;
    const line = `${home} ${generation} ${this.#record.token} ${this.paths.socket}`;
    const directory = path.dirname(this.paths.relay);
    try {
      mkdirSync(directory, { recursive: true });
      replaceFile(this.paths.relay, `${line}\n`, 0o600);
    } catch (cause) {
      throw writeError("the relay's table", directory, cause);
    }
  }

  closeRelay(): void {
    if (!this.isTrial) removeFile(this.paths.relay);
  }

  /** Creates the guest's network namespace. A job without an address uses its home's network instead. */
  async makeNetwork(address: string | undefined, usesHomeResolver: boolean | undefined): Promise<void> {
    if (address === undefined) return;
    await this.context.links.make(this.names, address);
    if (usesHomeResolver === true) await redirectNameLookups(this.names.namespace);
  }

  /** Admits the guest's address in the firewall and brings its veth up. */
  async connect(): Promise<void> {
    const { links, gate } = this.context;
    if (this.address === undefined) return;
    const tunnel = this.atHome ? undefined : await links.tunnel(this.ref.home);
    const interfaces = [this.names.veth, ...(tunnel === undefined ? [] : [tunnel])];
    await gate.placeJob(this.address, interfaces);
    await links.linkUp(this.names, this.address, tunnel);
  }

  async disconnect(): Promise<void> {
    this.mayLeaveLane = false;
    if (this.address !== undefined) await this.context.links.linkDown(this.names);
  }

  /** Removes the veth from the firewall, and the whole address unless this member is home or has another copy. */
  async #removeFromFirewall(): Promise<void> {
    const { gate } = this.context;
    if (this.isTrial || !this.#record.spec || this.address === undefined) return;
    const interfaces = await gate.jobInterfaces(this.address);
    const remaining = interfaces.filter((name) => name !== this.names.veth);
    const used = this.atHome || remaining.some(isVeth);
    await gate.placeJob(this.address, used ? remaining : []);
  }

  /** @throws PlumpError PLUMP_TIMEOUT if some do not exit */
  killTasks(): Promise<void> {
    return this.cgroup.kill(this.context.clock, KILL_TIMEOUT_MS);
  }

  /**
   * Kills the guest and removes its resources. If some tasks do not exit, this throws and keeps the cgroup, mounts and
   * directory that they still use. It can then be called again.
   * @param passOnLane is called when no task is left. It returns true if the next job has taken over the resources.
   */
  async clear(passOnLane?: () => boolean): Promise<void> {
    if (this.#isLanePassedOn) return;
    this.closeRelay();
    void this.criu.cancel();
    if (passOnLane === undefined) this.runner.close();
    if (this.#record.spec?.guard !== undefined) killGuard(this);
    const failure = await this.killTasks().then(
      () => undefined,
      (error: unknown) => ({ error }),
    );
    if (failure === undefined && passOnLane?.() === true) {
      this.#isLanePassedOn = this.#removed = true;
      return;
    }
    this.runner.close();
    await this.#removeFromFirewall();
    await this.context.links.remove(this.names);
    if (failure !== undefined) {
      this.life.end();
      this.#isUnkillable = true;
      throw failure.error;
    }
    this.cgroup.remove();
    removeMounts([this.paths.dev, this.paths.images]);
    rmSync(this.paths.folder, { recursive: true, force: true });
  }

  /** Like {@link clear}, but the record is never saved again. */
  async remove(passOnLane?: () => boolean): Promise<void> {
    await this.clear(passOnLane);
    this.#removed = true;
  }
}
