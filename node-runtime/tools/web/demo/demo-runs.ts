// Starts simulated jobs for the page's form. No program is executed.
import { PlumpError } from '../../../common/base/errors.ts';
import type { Runs, StartRequest } from '../web-cluster.ts';
import type { Output, RunRow } from '../wire.ts';
import { type DemoJob, HOME } from './demo-job.ts';
import type { DemoJobs } from './demo-jobs.ts';
import type { DemoWorld } from './demo-world.ts';

const MAX_RUNS = 20;
const JOB = { memoryMB: 200, seconds: 300 };

export class DemoRuns implements Runs {
  readonly directory = '/home/demo';
  readonly outputDirectory = "the demo's memory";
  readonly #world: DemoWorld;
  readonly #jobs: DemoJobs;
  #runs: readonly { readonly job: DemoJob; readonly command: string }[] = [];

  constructor(world: DemoWorld, jobs: DemoJobs) {
    this.#world = world;
    this.#jobs = jobs;
  }

  /** Only the options that decide where a job runs have an effect. */
  async start({ command, argv, options }: StartRequest): Promise<RunRow> {
    const named = (name: string) =>
      options
        .find((option) => option.startsWith(`--${name}=`))
        ?.slice(name.length + 3)
        .split(',')
        .map((member) => this.#jobs.named(member));
    const [on, only, not] = [named('on'), named('only'), named('not')];
    const members = (on ?? only ?? this.#world.all).filter((member) => member.on && !not?.includes(member));
    if (members.length === 0) throw new PlumpError('PLUMP_REFUSED', 'the options leave no member that is alive');
    const start =
      on?.find((member) => members.includes(member))?.handle ?? (options.includes('--home') ? HOME : undefined);
    const job = this.#world.submit({
      ...JOB,
      argv,
      start: start ?? (options.includes('--now') ? 'now' : 'queue'),
      locked: options.includes('--nomig'),
      isMask: (only ?? not) !== undefined,
      allowed: (on ?? only ?? not) && new Set(members.map(({ handle }) => handle)),
    });
    job.lines.unshift(`The demo only simulates: ${['plumpos run', ...options, '--', ...argv].join(' ')}`);
    this.#runs = [{ job, command }, ...this.#runs].slice(0, MAX_RUNS);
    return this.list()[0] as RunRow;
  }

  list(): readonly RunRow[] {
    return this.#runs.map(({ job: { id, status }, command }) => ({
      pid: id,
      command,
      file: this.outputDirectory,
      ...(status !== undefined && { status }),
    }));
  }

  async output(pid: number): Promise<Output> {
    const run = this.#runs.find(({ job }) => job.id === pid);
    if (run === undefined) throw new PlumpError('PLUMP_REFUSED', `job ${pid} was not started from this page`);
    return { text: `${run.job.lines.join('\n')}\n`, skippedBytes: 0 };
  }
}
