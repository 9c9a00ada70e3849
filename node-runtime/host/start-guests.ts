import path from 'node:path';
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { type HostState, imagesDoNotFit, refusal } from './core/host-rules.ts';
import type { GuestRef } from '../model/guest.ts';
import type { HomeOps, HostOps, ImageReceiver, SendImages } from '../model/guest-ops.ts';
import { prepareGuestsCgroup, removeGuestsCgroup } from './linux/guest-cgroup.ts';
import { NfsClientIdLock } from './linux/nfs-client-id-lock.ts';
import type { JobNetwork } from '../job/linux/job-network.ts';
import { giveUpServer } from '../job/linux/lost-servers.ts';
import { availableBytes } from '../linux/memory-state.ts';
import { Guests } from './guests.ts';
import type { HostContext } from './guest.ts';
import { GuestWatch } from './watch-guests.ts';

/** What a host is started with. */
export interface GuestsOptions {
  readonly network: JobNetwork;
  /** Folder for what lasts until the next boot. */
  readonly run: string;
  /** Folder for the guests' cgroups. */
  readonly cgroups: string;
  readonly send: SendImages;
  /** A member as the home of its jobs. */
  homeOf(member: string): HomeOps;
  /** Milliseconds since a member was last heard; Infinity when it left or was booted again. */
  silentMs(member: string): number;
  /** A guest ended by itself. */
  ended?(ref: GuestRef): void;
  readonly moved?: NonNullable<HostContext['moved']>;
  /** Features of this machine's CPU, as members tell each other. */
  readonly cpuFlags: readonly string[];
  /** Returns the CRIU binary to run. The default is `criu` in PATH. */
  readonly criu?: () => string;
  readonly clock: Clock;
  readonly log: Log;
}

/** Takes over the guests an agent left that died, and takes new ones. */
export function startGuests(options: GuestsOptions): HostOps & ImageReceiver & Pick<Guests, 'all'> & AsyncDisposable {
  const { network, run, cgroups, clock, log } = options;
  const { self, namespace, links, gate } = network;
  prepareGuestsCgroup(cgroups);
  const guests = new Guests(
    {
      self,
      namespaceFile: namespace.path,
      cgroups,
      links,
      gate,
      identifiers: new NfsClientIdLock(namespace, path.join(run, 'sysnet')),
      criu: options.criu ?? (() => 'criu'),
      clock,
      log,
      ...(options.moved && { moved: options.moved }),
    },
    options.send,
    {
      refusal: (want, promised) => refusal(want, promised, hostState(options)),
      imagesLackRoom: (bytes, promised) => imagesDoNotFit(bytes, promised, availableBytes()),
    },
  );
  const watch = new GuestWatch({ ...options, guests, giveUpFiles: (home) => giveUpServer(namespace, home, clock) });
  return Object.assign(guests, {
    async [Symbol.asyncDispose]() {
      watch[Symbol.dispose]();
      await guests.discardAll();
      removeGuestsCgroup(cgroups);
    },
  });
}

function hostState({ cpuFlags }: GuestsOptions): HostState {
  return { cpuFlags, availableBytes: availableBytes() };
}
