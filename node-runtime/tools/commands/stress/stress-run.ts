// The state of one run of `plumpos stress`: its jobs and what it has found.
import { randomBytes } from 'node:crypto';
import { messageOf } from '../../../common/base/errors.ts';
import type { Io } from '../../../common/cli/verb.ts';
import type { AgentClient } from '../../client/agent-client.ts';
import { withoutControls } from '../../../common/base/controls.ts';
import type { RunAs } from '../who-runs.ts';
import type { StressMember, StressPlan } from './plan.ts';
import { redact } from './redact.ts';
import type { Finding, Migration } from './result.ts';
import { runAs } from '../spawn-as.ts';
import { StressJob } from './stress-job.ts';
import type { Workload } from './workloads.ts';

export interface StressDeps {
  readonly agent: Pick<AgentClient, 'events'> & {
    readonly jobs: Pick<AgentClient['jobs'], 'list' | 'migrate' | 'why'>;
  };
  readonly as: RunAs;
  readonly io: Pick<Io, 'err' | 'signal'>;
  /** The path of stress-load. */
  readonly program: string;
}

/** Disposing it stops all jobs and removes their files. */
export class StressRun implements AsyncDisposable {
  readonly deps: StressDeps;
  readonly plan: StressPlan;
  readonly jobs: StressJob[] = [];
  readonly migrations: Migration[] = [];
  readonly failures: Finding[] = [];
  readonly refusals: Finding[] = [];
  readonly #began = performance.now();
  readonly #name = `plumpos-stress-${randomBytes(4).toString('hex')}`;
  /** The directories of failed jobs, which may not have removed them. */
  readonly #leftOver: string[] = [];
  readonly #stopJobs = () => Promise.all(this.jobs.map((job) => job.stop()));

  constructor(deps: StressDeps, plan: StressPlan) {
    this.deps = deps;
    this.plan = plan;
    deps.io.signal.addEventListener('abort', () => void this.#stopJobs(), { once: true });
  }

  /** The seconds since the start. */
  get now(): number {
    return (performance.now() - this.#began) / 1000;
  }

  get isInterrupted(): boolean {
    return this.deps.io.signal.aborted;
  }

  /** @param options further options of `plumpos run`. */
  start(workload: Workload, member: StressMember, options: readonly string[]): StressJob {
    const seed = this.jobs.length + 1;
    const directories = workload.directories?.(this.plan, `${this.#name}-${seed}`, seed) ?? [];
    const command = [
      this.deps.program,
      workload.name,
      `${seed}`,
      ...directories,
      ...(workload.args?.(this.plan) ?? []),
    ];
    const argv = ['plumpos', 'run', '--on', member.overlay, ...options, '--no-tty', '--', ...command];
    const failed = (job: StressJob, why: string) => {
      this.#leftOver.push(...directories);
      const moves = job.migrations === 0 ? '' : `, after migration ${job.migrations} from ${job.previous?.name}`;
      this.fail(`${job.member.name}${moves}`, why, workload);
    };
    const job = new StressJob({ workload, seed, member, as: this.deps.as, argv, failed });
    this.jobs.push(job);
    return job;
  }

  fail(where: string, why: string, workload?: Workload): void {
    const failure = this.finding(where, why, workload);
    this.failures.push(failure);
    this.deps.io.err(`failure: ${findingText(failure)}`);
  }

  finding(where: string, why: string, workload?: Workload): Finding {
    const at = Math.round(this.now);
    return {
      at,
      ...(workload && { workload: workload.name }),
      where,
      text: redact(why, this.plan.members, this.deps.as),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stopJobs();
    if (this.#leftOver.length === 0) return;
    await runAs(this.deps.as, ['rm', '-rf', '--', ...this.#leftOver]).catch((error: unknown) =>
      this.fail('home', `files of failed jobs are left: ${messageOf(error)}`),
    );
  }
}

/** One line for a terminal. */
function findingText({ workload, where, text }: Finding): string {
  return withoutControls(`${workload === undefined ? '' : `${workload} on `}${where}: ${text.replaceAll('\n', '; ')}`);
}
