// What the balancer of a real member needs from the agent.
import type { Clock } from '../../common/base/clock.ts';
import type { Log } from '../../common/base/log.ts';
import type { Decay } from '../../common/model/member/decay.ts';
import type { HomeOps } from '../../common/model/job/guest-ops.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import type { CoreLayout } from '../../common/model/cpu/speed.ts';
import type { MachineCpu } from './core/load/job-meters.ts';
import type { Knobs } from './core/knobs.ts';
import type { MemoryState } from './core/offload/memory-pressure.ts';
import type { GuestReading } from './guest-readings.ts';

/** The state of this machine, read once a second. */
export interface MachineReading {
  readonly cpu: MachineCpu;
  readonly memory: MemoryState;
  readonly guests: readonly GuestReading[];
}

export interface MemberBalanceDeps {
  /** The overlay address of this member. */
  readonly self: string;
  members(): readonly NodeView[];
  read(): MachineReading;
  cpus(): number;
  /** Returns undefined if all CPUs are alike, which is the default. */
  layout?(): CoreLayout | undefined;
  /** Returns the speed of one CPU; 10 000 is the reference. */
  speed(): number;
  knobs(): Knobs;
  /** Returns this member's `setdecay` setting. */
  decay(): Decay;
  /** Returns how many concurrent migrations a home allows to or from one member. */
  moves(): number;
  /** Sends a datagram to an overlay address. Never throws. */
  send(to: string, bytes: Buffer): void;
  /** Closes the socket. */
  close?(): void;
  /** Returns the overlay addresses of the members that host jobs of this home. */
  hosts(): ReadonlySet<string>;
  /** Returns the RPC interface of a member in its role as a home. */
  homeOf(member: string): HomeOps;
  /** The version of the first entry; see `BalancerDeps`. */
  readonly firstVersion: number;
  readonly clock: Clock;
  readonly random: () => number;
  readonly log: Log;
}
