// Schedules the SSDP announcements of one NIC, and reopens its socket with backoff after a failure.
import type { Clock } from '../../common/base/clock.ts';
import { messageOf } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import {
  announceIntervalMs,
  FIRST_ANNOUNCEMENTS_MS,
  type LastHeard,
  needsBroadcast,
} from './core/announce-schedule.ts';
import { batchOf } from './core/sought-peers.ts';
import type { Announcement } from './wire/announcement.ts';
import { NicSsdp, type NicSsdpOptions } from './wire/nic-ssdp.ts';
import { noCounts, type SsdpCounts } from './wire/verifier.ts';

const REJOIN_MS = 60_000;
// The first retry comes soon, because a NIC can be reported just before the kernel has its address.
const FIRST_RETRY_MS = 250;
const MAX_RETRY_MS = 30_000;

export interface DiscoveryNicDeps {
  readonly clock: Clock;
  readonly log: Log;
  /** Returns the current size of the cluster, including this member. */
  members(): number;
  random(): number;
  /** Returns the addresses from the map that get unicast announcements through this NIC. */
  sought(): readonly string[];
  readonly ssdp: Omit<NicSsdpOptions, 'onFault'>;
}

/** Announces this member on one NIC: rapidly at first, then at an interval that grows with the cluster. */
export class DiscoveryNic implements AsyncDisposable {
  readonly #deps: DiscoveryNicDeps;
  #ssdp: NicSsdp | undefined;
  readonly #timers = new Set<Disposable>();
  #lastHeard: LastHeard;
  #retryMs = FIRST_RETRY_MS;
  #closing: Promise<void> = Promise.resolve();
  #closed = false;
  #round = 0;
  #sentBefore = 0;
  #countsBefore: SsdpCounts = noCounts();

  constructor(deps: DiscoveryNicDeps) {
    this.#deps = deps;
    this.#lastHeard = this.#nothingHeard();
    this.#open();
  }

  get nic(): string {
    return this.#deps.ssdp.nic;
  }

  get address(): string {
    return this.#deps.ssdp.address;
  }

  get sent(): number {
    return this.#sentBefore + (this.#ssdp?.sent ?? 0);
  }

  get counts(): SsdpCounts {
    return sumCounts(this.#countsBefore, this.#ssdp?.counts ?? noCounts());
  }

  /** When members were last heard by multicast and by broadcast. */
  get hearing(): LastHeard {
    return this.#lastHeard;
  }

  /** The {@link Clock.now} time at which a message signed with another key was last heard. */
  get otherKeyAt(): number | undefined {
    return this.#ssdp?.otherKeyAt;
  }

  get broadcasting(): boolean {
    return needsBroadcast(this.#lastHeard, this.#deps.members(), this.#deps.clock.now());
  }

  /** Sends one round of announcements now. */
  announce(): void {
    this.#ssdp?.sendToSegment('alive', 'multicast');
    if (this.#ssdp?.isPortTaken === true) this.#ssdp.sendToSegment('search', 'multicast');
    if (this.broadcasting) this.#ssdp?.sendToSegment('alive', 'broadcast');
    for (const address of batchOf(this.#deps.sought(), this.#round++)) this.#ssdp?.sendUnicast(address);
  }

  /** Announces that this member is leaving. */
  leave(): void {
    this.#ssdp?.sendToSegment('bye', 'multicast');
    if (this.broadcasting) this.#ssdp?.sendToSegment('bye', 'broadcast');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#close();
    await this.#closing;
  }

  #open(): void {
    if (this.#closed) return;
    this.#lastHeard = this.#nothingHeard();
    const ssdp = new NicSsdp({
      ...this.#deps.ssdp,
      onAnnouncement: (announcement, from) => {
        this.#recordHeard(announcement);
        this.#deps.ssdp.onAnnouncement(announcement, from);
      },
      onFault: (error) => this.#fault(ssdp, error),
    });
    this.#ssdp = ssdp;
    ssdp.start().then(
      () => this.#onStarted(ssdp),
      (error: unknown) => this.#fault(ssdp, error),
    );
  }

  #onStarted(ssdp: NicSsdp): void {
    if (this.#ssdp !== ssdp) return;
    if (ssdp.isPortTaken)
      this.#deps.log.warn('another program has UDP port 1900: searching for members from another port instead', {
        nic: this.nic,
      });
    for (const ms of FIRST_ANNOUNCEMENTS_MS) this.#after(ms, () => this.announce());
    this.#after(0, () => ssdp.sendToSegment('search', 'multicast'));
    const last = FIRST_ANNOUNCEMENTS_MS.at(-1) ?? 0;
    this.#after(last, () => {
      if (this.broadcasting) ssdp.sendToSegment('search', 'broadcast');
      this.#retryMs = FIRST_RETRY_MS;
      this.#announceLater();
    });
    this.#rejoinLater(ssdp);
  }

  #announceLater(): void {
    this.#after(announceIntervalMs(this.#deps.members(), this.#deps.random()), () => {
      this.announce();
      this.#announceLater();
    });
  }

  #rejoinLater(ssdp: NicSsdp): void {
    this.#after(REJOIN_MS, () => {
      try {
        ssdp.rejoin();
        this.#rejoinLater(ssdp);
      } catch (error) {
        this.#fault(ssdp, error);
      }
    });
  }

  #recordHeard({ via }: Announcement): void {
    const now = this.#deps.clock.now();
    if (via !== 'unicast') this.#lastHeard = { ...this.#lastHeard, [via]: now };
  }

  /** Reopens the socket with exponential backoff after the NIC disappeared, lost its address or failed to send. */
  #fault(ssdp: NicSsdp, error: unknown): void {
    if (this.#ssdp !== ssdp) return;
    this.#deps.log.warn('discovery failed on a NIC and will be restarted', {
      nic: this.nic,
      error: messageOf(error),
      inMs: this.#retryMs,
    });
    this.#close();
    this.#after(this.#retryMs, () => this.#open());
    this.#retryMs = Math.min(this.#retryMs * 2, MAX_RETRY_MS);
  }

  #close(): void {
    for (const timer of this.#timers) timer[Symbol.dispose]();
    this.#timers.clear();
    const ssdp = this.#ssdp;
    if (!ssdp) return;
    this.#sentBefore = this.sent;
    this.#countsBefore = this.counts;
    this.#ssdp = undefined;
    this.#closing = Promise.all([this.#closing, ssdp[Symbol.asyncDispose]()]).then(() => {});
  }

  #after(ms: number, action: () => void): void {
    const timer = this.#deps.clock.after(ms, () => {
      this.#timers.delete(timer);
      action();
    });
    this.#timers.add(timer);
  }

  #nothingHeard(): LastHeard {
    return { started: this.#deps.clock.now(), multicast: undefined, broadcast: undefined };
  }
}

function sumCounts(a: SsdpCounts, b: SsdpCounts): SsdpCounts {
  const sum = { ...a };
  for (const name of Object.keys(b) as (keyof SsdpCounts)[]) sum[name] += b[name];
  return sum;
}
