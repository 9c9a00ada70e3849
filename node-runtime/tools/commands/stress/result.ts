// The result of `plumpos stress`, which is both its `--json` output and the input of its report. Times are in seconds.
import type { StressMember } from './plan.ts';

export interface StressResult {
  readonly passed: boolean;
  readonly interrupted: boolean;
  readonly version: string;
  /** Wall clock, ISO 8601. */
  readonly started: string;
  readonly seconds: number;
  /** Home comes first. */
  readonly members: readonly Omit<StressMember, 'overlay'>[];
  readonly workloads: readonly WorkloadResult[];
  readonly migrations: readonly Migration[];
  readonly failures: readonly Finding[];
  /** Migrations that PlumpOS refused because the target did not suit the job. They are not failures. */
  readonly refusals: readonly Finding[];
  readonly notes: readonly string[];
}

export interface WorkloadResult {
  readonly name: string;
  readonly title: string;
  readonly description: string;
  readonly unit: string;
  readonly jobs: number;
  /** The verified rounds and units of all its jobs. */
  readonly rounds: number;
  readonly units: number;
  readonly speedup: readonly SpeedupPoint[];
}

export interface SpeedupPoint {
  readonly members: number;
  /** Units per second on all these members together. */
  readonly rate: number;
  /** The rate ÷ that of home alone. */
  readonly speedup: number;
  /** What the members' CPUs and speeds would allow. */
  readonly ideal: number;
}

export interface Migration {
  /** Since the start of the test. */
  readonly at: number;
  readonly workload: string;
  readonly from: string;
  readonly to: string;
  readonly bytes: number;
  /** How long the job stood still. */
  readonly pause: number;
}

export interface Finding {
  /** Since the start of the test. */
  readonly at: number;
  /** The workload's name, unless it concerns the whole test. */
  readonly workload?: string;
  /** The member, or the two of a migration. */
  readonly where: string;
  readonly text: string;
}
