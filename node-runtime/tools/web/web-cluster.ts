// The interface between the web server and the cluster that it shows. The local agent and the demo implement it.
import type { ClusterEvent } from '../../common/model/event.ts';
import type { HistoryView } from '../../common/model/history.ts';
import type { JobPolicyRequest, JobView, MoveReport, QueueView, WhyView } from '../../common/model/job/job.ts';
import type { ControlRequest, ControlResult } from '../../common/model/member/member-control.ts';
import type { NodeView } from '../../common/model/member/member.ts';
import type { PowerApi } from '../../common/model/member/power.ts';
import type { Status } from '../../common/model/member/status.ts';
import type { SweepView } from '../../common/model/job/submission.ts';
import type { Output, Refusals, RunRow, SweepAction, SweepJobOutput, SweepPanel } from './wire.ts';

/** A job to start. */
export interface StartRequest {
  /** The command as the user typed it. */
  readonly command: string;
  readonly argv: readonly string[];
  readonly directory: string;
  /** Options of `plumpos run`, each as `--name` or `--name=value`. */
  readonly options: readonly string[];
}

/** The jobs that the web server starts. */
export interface Runs {
  /** The default working directory. */
  readonly directory: string;
  readonly outputDirectory: string;
  /** @throws PlumpError if `plumpos run` refuses the job */
  start(request: StartRequest): Promise<RunRow>;
  list(): readonly RunRow[];
  /** @throws PlumpError PLUMP_REFUSED if this server did not start that job */
  output(pid: number): Promise<Output>;
}

/** The detached sweeps of the user who runs the server. Each call throws PlumpError PLUMP_REFUSED for another number. */
export interface Sweeps {
  /** Oldest first. */
  list(): Promise<readonly SweepView[]>;
  panel(number: number): Promise<SweepPanel>;
  output(number: number, job: number): Promise<SweepJobOutput>;
  /** Returns what the command has said about the outcome, or '' if that is the expected one. */
  act(number: number, action: SweepAction): Promise<string>;
}

export interface WebCluster {
  readonly user: string;
  readonly isDemo: boolean;
  /** What this user may not do. */
  readonly refusals: Refusals;
  /** Returns the wall-clock time. */
  now(): number;
  status(): Promise<Pick<Status, 'name' | 'phase' | 'checks' | 'unchecked'>>;
  nodes(ask: 'missing'): Promise<readonly NodeView[]>;
  events(after: number): Promise<readonly ClusterEvent[]>;
  metrics(): Promise<string>;
  control(request: ControlRequest): Promise<readonly ControlResult[]>;
  /** Returns a job's nice value, or undefined if it has ended. */
  niceOf(pid: number): number | undefined;
  readonly sweeps: Sweeps;
  readonly jobs: {
    list(): Promise<readonly JobView[]>;
    queue(): Promise<Pick<QueueView, 'length' | 'jobs'>>;
    why(pid: number): Promise<WhyView>;
    migrate(pid: number, to: string): Promise<MoveReport>;
    signal(pid: number, signal: number): Promise<void>;
    nice(pid: number, nice: number): Promise<void>;
    steer(pid: number, change: JobPolicyRequest): Promise<void>;
  };
  readonly power: PowerApi;
  readonly history: HistoryView;
  readonly runs: Runs;
}
