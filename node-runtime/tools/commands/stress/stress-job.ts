// One job of `plumpos stress`: its process, its verified progress and its end.
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { RunAs } from '../who-runs.ts';
import { JobOutput, type Progress } from './job-output.ts';
import type { StressMember } from './plan.ts';
import { killGroup, spawnAs, WITHOUT_DEFAULTS } from '../spawn-as.ts';
import type { Workload } from './workloads.ts';

export interface StressJobSpec {
  readonly workload: Workload;
  readonly seed: number;
  /** The member on which it starts. */
  readonly member: StressMember;
  readonly as: RunAs;
  readonly argv: readonly string[];
  /** Called for the job's first failure, after which the job is stopped. */
  failed(job: StressJob, text: string): void;
}

/** This exceeds the default `lost-ttl`, so that home's own explanation of a lost job comes first. */
const SILENCE_TIMEOUT_MS = 180_000;
const STOP_TIMEOUT_MS = 60_000;
const MAX_STDERR = 1000;

export class StressJob {
  readonly workload: Workload;
  readonly ended: Promise<void>;
  /** The member on which it runs, and the one before its last migration. */
  member: StressMember;
  previous: StressMember | undefined;
  migrations = 0;
  hasFailed = false;
  hasEnded = false;
  readonly #spec: StressJobSpec;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #output: JobOutput;
  #round = Promise.withResolvers<void>();
  #watchdog: NodeJS.Timeout | undefined;
  #isStopping = false;

  constructor(spec: StressJobSpec) {
    this.#spec = spec;
    this.workload = spec.workload;
    this.member = spec.member;
    this.#output = new JobOutput(spec.workload, spec.seed);
    // After Ctrl-C, `plumpos stress` stops its jobs in order.
    this.#child = spawnAs(spec.as, spec.argv, { detached: true, ...WITHOUT_DEFAULTS });
    let stderr = '';
    this.#child.stdin.on('error', () => {});
    this.#child.stderr.on('data', (chunk: Buffer) => (stderr = `${stderr}${chunk.toString()}`.slice(0, MAX_STDERR)));
    createInterface({ input: this.#child.stdout }).on('line', (line) => this.#read(line));
    this.ended = new Promise((resolve) => {
      this.#child.on('error', (error) => resolve(this.#end(`could not be started: ${error.message}`)));
      this.#child.on('close', (status, signal) => resolve(this.#end(this.#judge(signal ?? status, stderr.trim()))));
    });
    this.#killAfter(SILENCE_TIMEOUT_MS, 'did not start');
  }

  get pid(): number | undefined {
    return this.#output.pid;
  }

  get progress(): Progress {
    return this.#output.progress;
  }

  movedTo(member: StressMember): void {
    [this.previous, this.member] = [this.member, member];
    this.migrations++;
  }

  /** Resolves when the job has done more than this many rounds, or has ended. */
  async passed(rounds: number): Promise<void> {
    while (!this.hasEnded && this.progress.rounds <= rounds) await this.#round.promise;
  }

  /** Lets the job finish its round and remove its files. */
  stop(): Promise<void> {
    if (!this.#isStopping && !this.hasEnded) {
      this.#isStopping = true;
      this.#child.stdin.end();
      this.#killAfter(STOP_TIMEOUT_MS, 'did not stop');
    }
    return this.ended;
  }

  #read(line: string): void {
    if (this.hasFailed) return;
    const wrong = this.#output.read(line);
    if (wrong !== undefined) this.#fail(wrong);
    if (!this.#isStopping) this.#killAfter(SILENCE_TIMEOUT_MS, 'made no progress');
    this.#round.resolve();
    this.#round = Promise.withResolvers();
  }

  /** A warning of `plumpos run` counts too, because these jobs do nothing that should cause one. */
  #judge(status: string | number | null, stderr: string): string | undefined {
    // Ctrl-C reaches a new process until it has its own group.
    if (status === 'SIGINT' && this.#isStopping && this.pid === undefined) return undefined;
    if (status !== 0)
      return `${stderr === '' ? 'ended' : stderr} (${typeof status === 'number' ? 'status ' : ''}${status})`;
    if (!this.#output.isComplete) return 'ended without its last line of output';
    if (!this.#isStopping) return 'ended although its input was still open';
    return stderr === '' ? undefined : stderr;
  }

  #end(wrong: string | undefined): void {
    this.hasEnded = true;
    clearTimeout(this.#watchdog);
    if (wrong !== undefined) this.#fail(wrong);
    this.#round.resolve();
  }

  #fail(text: string): void {
    if (this.hasFailed) return;
    this.hasFailed = true;
    this.#spec.failed(this, text);
    void this.stop();
  }

  #killAfter(ms: number, what: string): void {
    clearTimeout(this.#watchdog);
    this.#watchdog = setTimeout(() => {
      this.#fail(`${what} within ${ms / 1000} s`);
      killGroup(this.#child);
    }, ms);
  }
}
