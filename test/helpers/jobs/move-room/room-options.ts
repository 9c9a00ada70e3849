// The options of a MoveRoom.
import type { NetworkAccess } from '#runtime/jobs/home/core/hosts/own-networks.ts';
import type { CaptureOps } from '#runtime/jobs/home/core/capture-ops.ts';
import type { HomeBalance } from '#runtime/jobs/home/core/home-deps.ts';
import type { HostOps } from '#runtime/common/model/job/guest-ops.ts';
import type { MemoryHost } from './memory-host.ts';

/** Connects balancers to the members of a MoveRoom. */
interface RoomBalance {
  readonly home: HomeBalance;
  /** Wraps a host so that it uses its balancer's reservations. */
  wrapHost(host: MemoryHost): HostOps;
}

export interface RoomOptions {
  readonly locks?: boolean;
  readonly hosts?: readonly string[];
  readonly balance?: RoomBalance;
  readonly network?: NetworkAccess;
  /** Returns the capture steps of one agent of home. `alive` is false once that agent has been killed. */
  captures?(alive: () => boolean): CaptureOps;
}
