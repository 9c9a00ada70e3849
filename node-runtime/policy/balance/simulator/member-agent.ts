// The interface between a simulated member and its balancing policy.
import type { BalanceHost } from '../core/balance-host.ts';
import type { JobFacts } from '../core/offload/job-choice.ts';
import type { NewJob, StartPlace } from '../core/queue/starter.ts';
import type { WaitingJob } from '../core/queue/waiting-jobs.ts';
import type { Clock } from '../../../common/base/clock.ts';
import type { Handle, LoadMessage } from '../../../common/model/member/load-message.ts';

/** Implemented by the PlumpOS balancer, the MOSIX rule and the liar. */
export interface MemberAgent extends Disposable {
  tick(): void;
  receive(from: Handle, message: LoadMessage): void;
  /** Missing if the policy has no queue. */
  enqueue?(job: WaitingJob): Disposable;
  unclaimedSlots?(): number;
  place(job: NewJob, done: (place: StartPlace) => void): void;
  arriving(from: Handle, seq: number): (() => void) | undefined;
  finished?(job: JobFacts): void;
  emptier(): void;
  moveEnded(to: Handle, done: boolean): void;
  starved(by: Handle): void;
  allows(member: Handle): boolean;
  gone(member: Handle): void;
  setLeaving(leaving: boolean): void;
}

export interface AgentDeps {
  readonly self: Handle;
  readonly host: BalanceHost;
  readonly clock: Clock;
  readonly random: () => number;
  readonly firstVersion: number;
}

/** Creates the agent of one member. */
export type MakeAgent = (deps: AgentDeps) => MemberAgent;
