// Interfaces shared by the classes that manage a node's NICs.
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import type { RunCommand } from '../../system/linux/process/run-command.ts';

export interface NicDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly run: RunCommand;
  /** Returns a uniform random number in [0, 1). */
  random(): number;
  /** Publishes an event for `plumpos events`. */
  publish(event: string, text: string, fields?: Record<string, unknown>): void;
}

export interface ManagedNicDeps extends NicDeps {
  /** The host name sent to DHCP servers. */
  readonly hostname: string;
  /** A directory for small temporary files. */
  readonly scratch: string;
  /** The command that runs busybox's DHCP client. */
  readonly udhcpc: readonly string[];
  onChange(): void;
}

/** Provides a NIC's address while the NIC has a carrier. */
export interface AddressSource {
  /** The state that `plumpos status` shows. */
  readonly state: string;
  /** Stops because the carrier is lost or the plan changed. With `release`, a lease is returned to its server. */
  end(release: boolean): Promise<void>;
}
