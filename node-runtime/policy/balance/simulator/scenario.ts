// The input of a simulation: members, jobs, failures and network conditions.
import type { CoreLayout } from '../../../common/model/cpu/speed.ts';

/** A group of identical members. */
export interface MemberGroup {
  readonly count: number;
  readonly cpus: number;
  /** The mean speed of one CPU while all are busy; 10 000 is the reference. */
  readonly speed: number;
  /** Undefined if all CPUs are alike. */
  readonly layout?: CoreLayout | undefined;
  /** After `afterS` seconds of work it runs at this share of its speed, until it has been idle for as long. */
  readonly throttle?: { readonly afterS: number; readonly share: number } | undefined;
  readonly memoryMB: number;
}

/** A group of similar jobs. */
export interface JobGroup {
  readonly count: number;
  /** The number (from 1) of their home, or `any` for a random home per job. */
  readonly home: number | 'any';
  /** Each job starts at a random time between these two seconds. */
  readonly fromS: number;
  readonly toS: number;
  /** The range of a job's random run time on a reference CPU, or undefined if the jobs never end. */
  readonly cpuS: readonly [number, number] | undefined;
  readonly memoryMB: number;
  /** The CPU demand of each job; 1 is CPU-bound. */
  readonly use: number;
  /** Whether the jobs are placed at their start. Otherwise they start at home and can only migrate. */
  readonly placed: boolean;
  /** Whether placed jobs start at once, as with `run --now`, instead of waiting for a free CPU. */
  readonly now?: boolean | undefined;
}

/** A scheduled change of a member's state. */
export interface MemberEvent {
  readonly atS: number;
  /** Members are numbered from 1. */
  readonly member: number;
  /** A power cut, an orderly leave in which the jobs migrate first, or a boot. */
  readonly what: 'crash' | 'leave' | 'boot';
}

/** A member that advertises no load and then refuses every job, or accepts and starves it. */
export interface Liar {
  readonly member: number;
  readonly how: 'refuses' | 'starves';
}

/** A complete scenario, with all defaults filled in. */
export interface Scenario {
  readonly name: string;
  readonly members: readonly MemberGroup[];
  readonly jobs: readonly JobGroup[];
  readonly events: readonly MemberEvent[];
  readonly liars: readonly Liar[];
  /** A migration takes a fixed time plus the transfer of the job's memory. */
  readonly move: { readonly fixedS: number; readonly linkMBs: number };
  /** The seconds for which a placed job holds its slot before it computes. The default is 0. */
  readonly startS?: number | undefined;
  /** The fraction of datagrams that are lost. */
  readonly loss: number;
  /** The maximum duration. A static scenario ends earlier, shortly after it is balanced. */
  readonly seconds: number;
}

/** Returns whether jobs or members come or go after the first second. Such a scenario runs for its full duration. */
export function isDynamic({ jobs, events }: Scenario): boolean {
  return events.length > 0 || jobs.some((group) => group.toS > 1 || group.cpuS !== undefined);
}
