// The interface between the pure balancer and the member that it runs on.
import type { AskReason, Handle, LoadMessage } from '../../../common/model/member/load-message.ts';
import type { CoreLayout } from '../../../common/model/cpu/speed.ts';
import type { JobFacts } from './offload/job-choice.ts';
import type { MoveCost } from './offload/move-cost.ts';

/** Implemented by the agent and by the simulator. */
export interface BalanceHost {
  /** Sends a datagram to another member. It may be lost, duplicated or delayed. Never throws. */
  send(to: Handle, message: LoadMessage): void;
  /** Returns the number of live members, including this one. */
  members(): number;
  /** Returns the live members that no job migrates to or from. They do not count in the mean load. Default: none. */
  unbalanced?(): ReadonlySet<Handle>;
  isMember(member: Handle): boolean;
  /** Returns a random other member, or undefined if there is none. */
  randomMember(): Handle | undefined;
  /** Returns the jobs that run here, without those that are arriving or leaving. */
  jobs(): Iterable<JobFacts>;
  jobCount(): number;
  /** Returns whether that member hosts jobs of this home. Such jobs may return despite `block`. Default: false. */
  hasOwnAt?(member: Handle): boolean;
  /** Returns the current CPU demand of jobs and all other processes; 100 is one CPU-bound process. */
  work(): number;
  /** Returns the part of the demand that may end before a job could migrate away. Default: 0. */
  passingWork?(): number;
  /** Returns the further demand with which jobs that wait for I/O hold their slots. Default: 0. */
  blockedWork?(): number;
  /** Returns the demand with which each command of `plumpos sh` from another home holds a slot. Default: none. */
  shellDemands?(): readonly number[];
  /** Returns the part of the demand that is not from jobs. Default: 0. */
  backgroundWork?(): number;
  /** Returns whether a job here has reserved CPUs with `--cores`. Default: false. */
  hasReservedCpus?(): boolean;
  cpus(): number;
  /** Returns undefined if all CPUs are alike, which is the default. */
  layout?(): CoreLayout | undefined;
  /** Returns the speed of one CPU; 10 000 is the reference. */
  speed(): number;
  freeMB(): number;
  /** Returns how many MB must be freed to end memory pressure, or 0 if there is no pressure. */
  shortMB(): number;
  /** Returns the expected cost of a migration from this member. */
  moveCost(): MoveCost;
  /** Returns the throughput to that member in MB/s if either has a slow link, and otherwise undefined. */
  slowLinkMBs?(member: Handle): number | undefined;
  /** Returns the number and total size of the outgoing migrations in progress. */
  outgoing(): { readonly count: number; readonly memoryMB: number };
  /**
   * Migrates a job to a member that holds reservation `seq` for it. The host reports the result through
   * {@link Balancer.moveEnded} or {@link Balancer.moveRefused}.
   */
  move(job: JobFacts, to: Handle, seq: number, reason: AskReason): void;
}
