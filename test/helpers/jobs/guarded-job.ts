// A job with its own cgroup and namespaces on this machine's real CPU, and the guard's commands for it.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { adaptRecords, guardRecords } from '#runtime/jobs/host/core/guard-request.ts';
import { guardOf, type GuardState, signalGuard } from '#runtime/jobs/host/guard/guard-state.ts';
import { decodeCpuid } from '#runtime/system/linux/cpuid.ts';
import { readText } from '#runtime/system/linux/files/read-text.ts';
import { missingFeatures } from '#runtime/common/model/cpu/cpu-compatibility.ts';
import type { Guarding } from '#runtime/common/model/cpu/cpu-rules.ts';
import type { GuestPaths } from '#runtime/common/model/job/guest-paths.ts';
import { until } from '../policy/plain-process.ts';
import { type CpuName, realCpu } from '../common/real-cpus.ts';

const USER = 1000;

export interface JobOptions {
  /** The directory of `guard` and `shim`. */
  readonly programs: string;
  /** What the guard takes this CPU to lack. */
  readonly guarding?: Guarding | undefined;
  /** Commands of root in the job's mount namespace, before the guard starts. */
  readonly setUp?: string;
}

export class GuardedJob implements AsyncDisposable {
  /** The job's working directory. */
  readonly directory = mkdtempSync('/tmp/plumpos-guarded-');
  readonly #guest = { paths: { guardState: `${this.directory}/state` } as GuestPaths };
  readonly #options: JobOptions;
  readonly #cgroup: string;
  readonly #child: ChildProcess;
  readonly #output: Promise<string>;

  private constructor(script: string, options: JobOptions) {
    const [, cgroups] = /^\S+ (\S+) cgroup2 /m.exec(readFileSync('/proc/self/mounts', 'latin1')) ?? [];
    this.#options = options;
    this.#cgroup = mkdtempSync(`${cgroups}/plumpos-guarded-`);
    chmodSync(this.directory, 0o777);
    const asUser = `exec setpriv --reuid ${USER} --regid ${USER} --clear-groups`;
    const init = `exec 2>&1; echo 0 >${this.#cgroup}/cgroup.procs; ${options.setUp ?? ':'}
      ${asUser} sh -c 'echo >started; read go; bash -c "$0"; exit' "$0"`;
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', LC_ALL: 'C' };
    this.#child = spawn('unshare', ['-mpf', '--mount-proc', '--kill-child', 'sh', '-ec', init, script], {
      cwd: this.directory,
      env,
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    this.#output = text(this.#child.stdout!);
  }

  /** Runs a script of bash as an ordinary user. With `guarding`, it is guarded from its start, as a new job is. */
  static async start(script: string, options: JobOptions): Promise<GuardedJob> {
    const job = new GuardedJob(script, options);
    await using stack = new AsyncDisposableStack();
    stack.use(job);
    await job.created('started');
    if (options.guarding !== undefined) job.guard(['continue'], { ...options.guarding, isStrict: false });
    job.#child.stdin!.end('\n');
    stack.move();
    return job;
  }

  /** Runs a command of the guard, and returns its output. */
  guard(args: readonly string[], guarding?: Guarding, more: readonly (readonly string[])[] = []): string {
    const fields = {
      processes: `${this.#cgroup}/cgroup.procs`,
      state: `${this.directory}/state`,
      uid: USER,
      gid: USER,
    };
    const records = [
      ...Object.entries(fields),
      ['cache', `${this.directory}/cache`],
      ...guardRecords(guarding),
      ...more,
    ];
    const input = records.map(([key, value]) => `${key}=${value}\0`).join('');
    return execFileSync(`${this.#options.programs}/guard`, args, { input, encoding: 'latin1' }).trim();
  }

  /** Leaves the job stopped. */
  adaptTo(name: CpuName): string {
    const own = decodeCpuid(execFileSync(`${this.#options.programs}/shim`, ['cpuid'], { encoding: 'latin1' }));
    const { cpuFlags, xsave } = realCpu(name);
    const missing = missingFeatures(own.cpuFlags, cpuFlags);
    return this.guard(['adapt'], undefined, adaptRecords({ xsave, hasXsavec: false, missing, forbidden: [] }));
  }

  /** Continues the stopped job, as after a migration. */
  async resume(guarding?: Guarding): Promise<void> {
    await until('all are stopped', () => this.pids.every((pid) => /^State:\tT/m.test(readText(`/proc/${pid}/status`))));
    this.guard(['continue', ...this.pids.map(String)], guarding);
  }

  /** Makes the guard leave the job stopped. */
  async release(): Promise<void> {
    await until('the guard has left', () => !this.signalGuard('SIGUSR1'));
  }

  signalGuard(signal: NodeJS.Signals): boolean {
    return signalGuard(this.#guest, signal);
  }

  get state(): GuardState | undefined {
    return guardOf(this.#guest);
  }

  async hold(): Promise<NonNullable<GuardState['hold']>> {
    await until('the job is held', () => this.state?.hold !== undefined);
    return this.state!.hold!;
  }

  get pids(): number[] {
    return (readText(`${this.#cgroup}/cgroup.procs`).match(/\d+/g) ?? []).map(Number);
  }

  /** The names of the processes that have a tracer. */
  get traced(): string[] {
    const statuses = this.pids.map((pid) => readText(`/proc/${pid}/status`));
    return statuses
      .flatMap((status) => (/^TracerPid:\t[1-9]/m.test(status) ? /\t(.*)/.exec(status)![1]! : []))
      .toSorted();
  }

  pidOf(name: string): number {
    return this.pids.find((pid) => readText(`/proc/${pid}/comm`) === `${name}\n`) ?? Number.NaN;
  }

  created(name: string): Promise<void> {
    return until(`the job has created ${name}`, () => existsSync(`${this.directory}/${name}`));
  }

  create(name: string): void {
    writeFileSync(`${this.directory}/${name}`, '');
  }

  /** All that the job has printed when it has ended. */
  output(): Promise<string> {
    return this.#output;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signalGuard('SIGKILL');
    writeFileSync(`${this.#cgroup}/cgroup.kill`, '1');
    await until('the job is gone', () => readText(`${this.#cgroup}/cgroup.events`).includes('populated 0'));
    rmdirSync(this.#cgroup);
    rmSync(this.directory, { recursive: true });
  }
}
