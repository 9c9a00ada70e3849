// Starts the host service: the guest table, its admission rules and the watcher.
import os from 'node:os';
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import { type HostState, imagesDoNotFit, refusal } from './core/host-rules.ts';
import type { GuestRef } from '../../common/model/job/guest.ts';
import type { HomeOps, HostOps, ImageReceiver, SendImages } from '../../common/model/job/guest-ops.ts';
import { prepareGuestsCgroup, removeGuestsCgroup } from './linux/guest-cgroup.ts';
import type { JobNetwork } from '../job/linux/job-network.ts';
import { availableBytes } from '../../system/linux/memory-state.ts';
import { Guests } from './guests.ts';
import type { HostContext } from './guest.ts';
import { FileClients } from './files/file-clients.ts';
import { mfsRefusal } from './files/mfs-obstacles.ts';
import { GuestWatch } from './watch-guests.ts';

/** What the host service needs. */
export interface GuestsOptions {
  readonly network: JobNetwork;
  /** The parent directory of the guests' cgroups. */
  readonly cgroups: string;
  readonly send: SendImages;
  /** Returns the operations of a member in its role as a home. */
  homeOf(member: string): HomeOps;
  /** Returns the time since a member was last heard, or Infinity if it has left or rebooted. */
  silentMs(member: string): number;
  /** Whether this member takes a home for dead. */
  isAway?(home: string): boolean;
  /** Whether this member accepts new guests of the home now. Without it, it always does. */
  readonly accepts?: (home: string) => boolean;
  /** Called when a guest has been reserved. */
  added?(): void;
  /** Called when a guest has exited on its own. */
  ended?(ref: GuestRef): void;
  readonly moved?: NonNullable<HostContext['moved']>;
  readonly guestCpuPercent?: NonNullable<HostContext['guestCpuPercent']>;
  /** The CPU features that this member advertises. */
  readonly cpuFlags: readonly string[];
  /** Returns the CRIU binary to run. The default is `criu` in PATH. */
  readonly criu?: () => string;
  readonly criuVersion?: () => string | undefined;
  readonly clock: Clock;
  readonly log: Log;
}

/** A waiting lane takes about 1 MB, and there is at most one for this much of the machine's memory. */
const BYTES_PER_LANE = 32 * 2 ** 20;
const MAX_LANES = 64;
const TOTAL_BYTES = os.totalmem();

/** Recovers the guests of the previous agent and accepts new ones. Disposing it discards all guests. */
export function startGuests(
  options: GuestsOptions,
): HostOps & ImageReceiver & Pick<Guests, 'all' | 'closeLanes' | 'endedOrphans'> & AsyncDisposable {
  const { network, cgroups, clock, log } = options;
  const { self, namespace, links, gate } = network;
  prepareGuestsCgroup(cgroups);
  const hasGuestsOf = (home: string) => guests.all().some(({ ref }) => ref.home === home);
  const clients = new FileClients({ ...options, namespace, hasGuestsOf });
  const guests: Guests = new Guests(
    {
      self,
      cgroups,
      links,
      gate,
      clients,
      criu: options.criu ?? (() => 'criu'),
      criuVersion: () => options.criuVersion?.(),
      clock,
      log,
      guestCpuPercent: () => options.guestCpuPercent?.(),
      ...(options.moved && { moved: options.moved }),
    },
    options.send,
    {
      maxLanes: Math.min(MAX_LANES, Math.floor(TOTAL_BYTES / BYTES_PER_LANE)),
      accepts: options.accepts ?? (() => true),
      refusal: (want, promised) => mfsRefusal(want) ?? refusal(want, promised, hostState(options)),
      imageMemoryShortage: (bytes, promised) => imagesDoNotFit(bytes, promised, availableBytes()),
    },
  );
  const watch = new GuestWatch({
    ...options,
    guests,
    hasLostFiles: ({ ref, spec }) => clients.isLost(ref.home, spec),
    giveUpFiles: (home) => clients.giveUp(home),
  });
  return Object.assign(guests, {
    async [Symbol.asyncDispose]() {
      watch[Symbol.dispose]();
      await guests.discardAll();
      await clients[Symbol.asyncDispose]();
      removeGuestsCgroup(cgroups);
    },
  });
}

function hostState({ cpuFlags }: GuestsOptions): HostState {
  return { cpuFlags, availableBytes: availableBytes(), totalBytes: TOTAL_BYTES };
}
