import { mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { Clock } from '../base/clock.ts';
import { PlumpError } from '../base/errors.ts';
import { writeError } from '../base/write-error.ts';
import type { Log } from '../base/log.ts';
import { SerialQueue } from '../base/serial-queue.ts';
import type { GuestRef } from '../model/guest.ts';
import { type GuestPaths, guestPaths } from '../model/guest-paths.ts';
import { type JobSpec, MAX_TASKS } from '../model/job-spec.ts';
import { type CgroupLimits, GuestCgroup } from './linux/guest-cgroup.ts';
import { removeMounts } from './linux/guest-dev.ts';
import type { NfsClientIdLock } from './linux/nfs-client-id-lock.ts';
import { type JobLinkNames, jobLinkNames, type JobLinks } from '../job/linux/job-links.ts';
import { redirectNameLookups } from '../job/linux/job-names.ts';
import type { OverlayFirewall } from '../overlay/linux/overlay-firewall.ts';
import { replaceFile } from '../linux/replace-file.ts';
import { saveState } from '../linux/state-file.ts';
import type { GuestRecord } from './guest-record.ts';

/** What all guests of a host share. */
export interface HostContext {
  /** Overlay address of this member. */
  readonly self: string;
  readonly namespaceFile: string;
  readonly cgroups: string;
  readonly links: JobLinks;
  readonly gate: OverlayFirewall;
  readonly identifiers: NfsClientIdLock;
  /** Returns the CRIU binary to run. */
  criu(): string;
  readonly clock: Clock;
  readonly log: Log;
  /** A guest came from another member, or left for one. */
  moved?(move: GuestMove): void;
}

/** A move as its host sees it: members by their overlay addresses. */
export interface GuestMove {
  readonly home: string;
  /** As its home and the program itself know it. */
  readonly pid: number;
  readonly from: string;
  readonly to: string;
}

/** A task that waits for files which home must answer or refuse is not given up sooner. */
const KILL_MS = 10_000;
/** Nothing of it runs here yet. */
export const COMING: readonly string[] = ['reserved', 'receiving', 'starting', 'restoring', 'prepared'];

/** One guest: its record, its names, and the making and unmaking of what is around it. */
export class Guest {
  readonly ref: GuestRef;
  readonly world: HostContext;
  readonly paths: GuestPaths;
  readonly names: JobLinkNames;
  readonly cgroup: GuestCgroup;
  /** Operations on it, one after the other. */
  readonly queue = new SerialQueue();
  /** A restore that was begun, until its end. */
  restoring: Promise<void> | undefined;
  /** Ends the operation that runs now. */
  stop = new AbortController();
  /** When it was first heard of, or asked for again; once it runs, since when it does here. By the clock. */
  since: number;
  #record: GuestRecord;
  #removed = false;
  #isUnkillable = false;
  #isSaved = true;

  constructor(world: HostContext, record: GuestRecord) {
    const { id, generation } = record.ref;
    this.world = world;
    this.ref = record.ref;
    this.paths = guestPaths(record.ref);
    this.names = jobLinkNames(id, generation);
    this.cgroup = new GuestCgroup(world.cgroups, `${id}-${generation}`);
    this.#record = record;
    this.since = world.clock.now();
  }

  get record(): GuestRecord {
    return this.#record;
  }

  get spec(): JobSpec {
    if (!this.#record.spec)
      throw new PlumpError('PLUMP_REFUSED', `job ${this.ref.id} has not arrived on this host yet`);
    return this.#record.spec;
  }

  /** Memory it may still take of what is set aside for it: all of that until it comes, then what it has not used of `run --mem`. */
  get promisedBytes(): number {
    const { state, want, spec } = this.#record;
    if (state === 'reserved' || state === 'receiving') return want.memoryBytes + want.imageBytes;
    if (COMING.includes(state)) return Math.max(0, want.memoryBytes - this.cgroup.memoryBytes);
    const most = state === 'running' ? spec?.limits.memoryBytes : undefined;
    return most === undefined ? 0 : Math.max(0, most - this.cgroup.memoryBytes);
  }

  /** It was killed, and tasks of it wait all the same for a home that does not answer. */
  get isUnkillable(): boolean {
    return this.#isUnkillable;
  }

  /** Home is this very member. */
  get atHome(): boolean {
    return this.ref.home === this.world.self;
  }

  /** A guest comes before nothing of its host's, however it is at home. */
  niceHere(nice: number): number {
    return this.atHome ? nice : Math.max(0, nice);
  }

  /** Bounds of what it may use here: home's, and this host's own. */
  get limits(): CgroupLimits {
    const { limits, nice } = this.spec;
    return { ...limits, tasks: Math.min(limits.tasks ?? MAX_TASKS, MAX_TASKS), nice: this.niceHere(nice) };
  }

  /** Its own address, or undefined when it has home's network. */
  get address(): string | undefined {
    const { network } = this.spec;
    return network === 'host' ? undefined : network.address;
  }

  /** Its home tells of the moves of its own jobs. */
  tellMove(from: string | undefined, to: string | undefined): void {
    if (this.atHome || from === undefined || to === undefined) return;
    this.world.moved?.({ home: this.ref.home, pid: this.spec.pid, from, to });
  }

  /** Ends the operation that runs now; the next one is not concerned. */
  interrupt(why: string): void {
    this.stop.abort(new PlumpError('PLUMP_REFUSED', why));
    this.stop = new AbortController();
  }

  /** Writes its first record, or leaves nothing. @throws PlumpError PLUMP_DISK, PLUMP_SYSTEM */
  begin(): void {
    try {
      this.#save();
    } catch (error) {
      rmSync(this.paths.folder, { recursive: true, force: true });
      throw error;
    }
  }

  /** Notes a step; what is noted survives the agent. Whoever still has something to say of one that was removed is too late. */
  note(change: Partial<GuestRecord>): void {
    if (change.state === 'running' && COMING.includes(this.#record.state)) this.since = this.world.clock.now();
    this.#record = { ...this.#record, ...change };
    if (!this.#removed) this.#save();
  }

  #save(): void {
    this.#isSaved = false;
    try {
      mkdirSync(this.paths.folder, { recursive: true, mode: 0o700 });
      saveState(this.paths.record, this.#record);
      this.#isSaved = true;
    } catch (cause) {
      throw writeError('the record of a guest', this.paths.folder, cause);
    }
  }

  /** Writes down what could not be when it was noted: the folder was full. */
  catchUp(): void {
    if (this.#isSaved || this.#removed) return;
    try {
      this.#save();
    } catch {
      // It still is.
    }
  }

  /** Lets home's relay in, or (at home) nobody: home's own relay asks the shim itself. */
  openRelay(): void {
    const { home, generation } = this.ref;
    const line = `${home} ${generation} ${this.#record.token} ${this.paths.socket}`;
    const folder = path.dirname(this.paths.relay);
    try {
      mkdirSync(folder, { recursive: true });
      replaceFile(this.paths.relay, `${line}\n`, 0o600);
    } catch (cause) {
      throw writeError("the relay's table", folder, cause);
    }
  }

  closeRelay(): void {
    rmSync(this.paths.relay, { force: true });
  }

  /** A fresh network for it; without an address it has home's. */
  async makeNetwork(address: string | undefined, asksHome: boolean | undefined): Promise<void> {
    if (address === undefined) return;
    await this.world.links.make(this.names, address);
    if (asksHome === true) await redirectNameLookups(this.names.namespace);
  }

  /** Plugs its cable in. */
  async connect(): Promise<void> {
    const { links, gate } = this.world;
    if (this.address === undefined) return;
    const tunnel = this.atHome ? undefined : await links.tunnel(this.ref.home);
    const interfaces = [this.names.cable, ...(tunnel === undefined ? [] : [tunnel])];
    await gate.placeJob(this.address, interfaces);
    await links.plug(this.names, this.address, tunnel);
  }

  async disconnect(): Promise<void> {
    if (this.address !== undefined) await this.world.links.unplug(this.names);
  }

  /** The cable may not be used any more; where no other life of the job is here, nor its home, nothing else either. */
  async #unplace(): Promise<void> {
    const { gate } = this.world;
    if (!this.#record.spec || this.address === undefined) return;
    const held = await gate.jobInterfaces(this.address);
    const left = held.filter((one) => one !== this.names.cable);
    const used = this.atHome || left.some((one) => one.startsWith('v'));
    await gate.placeJob(this.address, used ? left : []);
  }

  /** Kills everything of it and removes every trace. May be asked for again when tasks do not die yet: of those only what they are in stays. */
  async clear(): Promise<void> {
    this.closeRelay();
    const alive = await this.cgroup.kill(this.world.clock, KILL_MS).then(
      () => undefined,
      (error: unknown) => ({ error }),
    );
    await this.#unplace();
    await this.world.links.remove(this.names);
    if (alive !== undefined) {
      this.note({ state: 'over' });
      this.#isUnkillable = true;
      throw alive.error;
    }
    this.cgroup.remove();
    removeMounts([this.paths.dev, this.paths.images]);
    rmSync(this.paths.folder, { recursive: true, force: true });
  }

  /** {@link clear}, for good. */
  async remove(): Promise<void> {
    await this.clear();
    this.#removed = true;
  }
}
