// The state that the parts of one member's balancer share, and the views of this member's own load.
import type { Clock } from '../../../common/base/clock.ts';
import {
  type AskReason,
  ENTRY_FIELDS,
  FIELD,
  FLAG,
  type Handle,
  type LoadMessage,
  messageBytes,
} from '../../../common/model/member/load-message.ts';
import type { BalanceHost } from './balance-host.ts';
import { ByteBudget } from './load/byte-budget.ts';
import { type ClusterEstimate, estimateCluster } from './load/cluster-estimate.ts';
import { type Knobs, OPEN_KNOBS } from './knobs.ts';
import { LoadMeter } from './load/load-meter.ts';
import { LoadView } from './load/load-view.ts';
import { Reservations } from './reservations.ts';
import { RunTimes } from './queue/run-times.ts';
import type { BalanceSettings } from './settings.ts';
import { freeSlotsIn, ONE_CPU } from './queue/slot-count.ts';
import { capacity, type CpuDemand } from './load/slowness.ts';
import { PeerBackoff } from './peer-backoff.ts';

/** It is below 2, so that an idle CPU behind a slow link still wins against a shared one. */
const SLOW_LINK_PENALTY = 1.5;

/** The maximum average rate at which the version of an entry increases. */
export const VERSIONS_PER_SECOND = 2;

export interface BalancerDeps {
  readonly self: Handle;
  readonly host: BalanceHost;
  readonly clock: Clock;
  readonly random: () => number;
  readonly settings: BalanceSettings;
  /** The version of the first entry: elapsed seconds times {@link VERSIONS_PER_SECOND}. Versions have 31 bits. */
  readonly firstVersion: number;
}

/** Shared state of the prober, the offloader, admission and placement. */
export class BalanceContext {
  readonly self: Handle;
  readonly host: BalanceHost;
  readonly clock: Clock;
  readonly random: () => number;
  readonly settings: BalanceSettings;
  readonly view: LoadView;
  readonly meter = new LoadMeter();
  readonly backoff: PeerBackoff;
  readonly runTimes = new RunTimes();
  readonly reservations = new Reservations();
  /** Members that recently refused a request or declined an offer, and until when they are skipped. */
  readonly refused = new Map<Handle, number>();
  knobs: Knobs = OPEN_KNOBS;
  /** All jobs must leave, because of `expel` or because the member is leaving the cluster. */
  leaving = false;
  /** The CPUs are being kept free for a queued job with `--cores`. */
  isDraining = false;
  /** A job that was granted reserved CPUs shows up in the host's readings by this time. */
  reservedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #budget: ByteBudget;
  readonly #firstVersion: number;
  readonly #startedMs: number;
  #version: number;

  constructor({ self, host, clock, random, settings, firstVersion }: BalancerDeps) {
    this.self = self;
    this.host = host;
    this.clock = clock;
    this.random = random;
    this.settings = settings;
    this.view = new LoadView(self, settings, random);
    this.backoff = new PeerBackoff(settings);
    this.#budget = new ByteBudget(settings.bytesPerSecond, settings.burstBytes, clock.now());
    this.#version = firstVersion;
    this.#firstVersion = firstVersion;
    this.#startedMs = clock.now();
  }

  /**
   * Increments the version of this member's entry, at most twice a second on average. A restarted balancer derives its
   * first version from the time, and that version must exceed all earlier ones.
   */
  nextVersion(): void {
    const maxVersion = this.#firstVersion + (VERSIONS_PER_SECOND * (this.clock.now() - this.#startedMs)) / 1000 + 1;
    if (this.#version < maxVersion) this.#version++;
    const now = this.clock.now();
    for (const [member, until] of this.refused) if (until <= now) this.refused.delete(member);
  }

  /** Returns this member's smoothed demand, which decides whether jobs leave. */
  measured(): CpuDemand {
    // The smoothed value may still include jobs that left since the last measurement.
    const smoothed = Math.max(this.meter.mean, this.meter.sustained);
    return this.demandOf(Math.min(smoothed, this.host.work() - (this.host.passingWork?.() ?? 0)));
  }

  /** Returns this member's demand including the jobs that are migrating to it. */
  present(): CpuDemand {
    return this.demandOf(this.host.work() + this.reservations.comingWork);
  }

  /** Returns this member's demand including all reservations. */
  promised(): CpuDemand {
    return this.demandOf(this.host.work() + this.reservations.work);
  }

  /**
   * Returns the factor by which a member's CPUs are worth less to a new job, whose program and files cross the link to it.
   * A job that proves to need only the CPU can migrate there later.
   */
  linkPenalty(member: Handle): number {
    return this.host.slowLinkMBs?.(member) === undefined ? 1 : SLOW_LINK_PENALTY;
  }

  demandOf(work: number): CpuDemand {
    return { work, cpus: this.host.cpus(), speed: this.host.speed(), layout: this.host.layout?.() };
  }

  /** Returns false for a member that refused recently or is in backoff. */
  isWorthAsking(member: Handle): boolean {
    const now = this.clock.now();
    return this.backoff.allows(member, now) && (this.refused.get(member) ?? 0) <= now;
  }

  /** Returns whether jobs from that member are refused. Despite `block`, a home rescues its jobs from low memory. */
  closedTo(from: Handle, reason: AskReason | 'slot'): boolean {
    const { host, knobs, leaving } = this;
    const isRescue = reason === 'memory' && host.hasOwnAt?.(from) === true;
    const isFull = knobs.block || this.guestRoom(100) === 0;
    return (isFull && !isRescue) || knobs.quiet || leaving || host.shortMB() > 0;
  }

  /** Returns how many jobs of this weight fit without slowing down a job with `--cores` that runs or waits here. */
  unreservedRoom(weight: number): number {
    if (this.isDraining) return 0;
    return this.hasReservedCpus ? freeSlotsIn(this.promised(), weight) : Number.POSITIVE_INFINITY;
  }

  /** Whether a job with `--cores` runs here or is about to. */
  get hasReservedCpus(): boolean {
    return this.clock.now() < this.reservedUntilMs || this.host.hasReservedCpus?.() === true;
  }

  /** Whether any further job would take CPU time from a job with `--cores`. */
  get isHeld(): boolean {
    return this.unreservedRoom(ONE_CPU) === 0;
  }

  /** Returns how many guests of this weight may arrive one after another before the load limit is reached. */
  guestRoom(weight: number, demand: 'promised' | 'present' = 'promised'): number {
    const { loadLimit = 0 } = this.knobs;
    if (loadLimit === 0) return Number.POSITIVE_INFINITY;
    const own = this[demand]();
    return Math.max(0, Math.ceil((loadLimit * capacity(own) - own.work) / Math.max(1, weight)));
  }

  freeMB(): number {
    return this.host.freeMB() - this.reservations.memoryMB;
  }

  estimate(): ClusterEstimate {
    const { view, host, clock, settings } = this;
    return estimateCluster(view, this.present(), host.members(), clock.now(), settings.maxAgeMs, host.unbalanced?.());
  }

  /**
   * Builds this member's gossip entry. MOSIX let the advertised load fall slowly, because processes arrived without
   * asking. Here every sender asks first, so the entry shows the current load and idle members do not offer capacity
   * for work that is gone. Reservations are left out, because their jobs still count at the source.
   */
  entry(): Int32Array {
    const { host } = this;
    const entry = new Int32Array(ENTRY_FIELDS);
    entry[FIELD.member] = this.self;
    entry[FIELD.version] = this.#version;
    entry[FIELD.work] = Math.round(this.present().work);
    entry[FIELD.speed] = host.speed();
    entry[FIELD.cpus] = host.cpus();
    entry[FIELD.freeMB] = Math.max(0, Math.floor(this.freeMB()));
    const layout = host.layout?.();
    if (layout !== undefined)
      entry.set([layout.cores, layout.fastCores, layout.fastPercent, layout.slowPercent], FIELD.cores);
    const isFull = this.knobs.block || this.guestRoom(100, 'present') === 0;
    entry[FIELD.flags] =
      (isFull || this.knobs.quiet || this.leaving ? FLAG.blocked : 0) |
      (host.shortMB() > 0 ? FLAG.pressed : 0) |
      (this.isHeld ? FLAG.held : 0);
    return entry;
  }

  /** Sends a message if the byte budget allows. Only gossip and releases may use the last part of the budget. */
  send(to: Handle, message: LoadMessage): boolean {
    const gossip = message.kind === 'push' || message.kind === 'pull' || message.kind === 'release';
    const reserve = gossip ? 0 : this.settings.gossipReserve;
    if (!this.#budget.take(messageBytes(message), this.clock.now(), reserve)) return false;
    this.host.send(to, message);
    return true;
  }
}

/** Returns whether the owner of the first entry in a list refuses guests. */
export function takesOnlyOwn(entries: Int32Array): boolean {
  return ((entries[FIELD.flags] as number) & FLAG.blocked) !== 0;
}
