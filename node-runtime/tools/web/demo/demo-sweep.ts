// The detached sweep of the demo. Its jobs run on the simulator; a few of them fail, and one hangs.
import { PlumpError } from '../../../common/base/errors.ts';
import type { SweepJob, SweepView } from '../../../common/model/job/submission.ts';
import type { Sweeps } from '../web-cluster.ts';
import { GRID_LETTERS, MAX_LISTED_JOBS, type SweepAction, type SweepJobOutput, type SweepPanel } from '../wire.ts';
import type { DemoJob } from './demo-job.ts';
import type { DemoWorld } from './demo-world.ts';

const NUMBER = 1;
const [HANGING_JOB, FAILING_EVERY] = [7, 23];
const DEFAULT_LIMIT = 6;
const JOB_SECONDS = 30;
const TICK_MS = 500;
const SIGTERM_STATUS = 143;

const commandOf = (seq: number | string) => `./dock ligand-${seq}.sdf >score.${seq}`;

export class DemoSweep implements Sweeps {
  readonly #world: DemoWorld;
  readonly #now: () => number;
  /** By number: the last try of each job that has been submitted. */
  readonly #tries = new Map<number, DemoJob>();
  /** The time at which each ended try was seen. */
  readonly #endedAt = new Map<DemoJob, { readonly time: number; readonly elapsedMs: number }>();
  #total = 0;
  #submitted = 0;
  #isPaused = false;
  #isRetried = false;
  #throttle: string | undefined;

  constructor(world: DemoWorld, now: () => number) {
    [this.#world, this.#now] = [world, now];
  }

  /** There is no sweep before this call. */
  submit(total: number): void {
    [this.#total, this.#submitted] = [total, this.#now()];
    this.#tick();
  }

  async list(): Promise<readonly SweepView[]> {
    return this.#total === 0 ? [] : [this.#view()];
  }

  async panel(number: number): Promise<SweepPanel> {
    this.#check(number);
    const all = Array.from({ length: this.#total }, (_, at) => this.#job(at + 1));
    const inState = (state: SweepJob['state']) => all.flatMap((job) => (job?.state === state ? job : []));
    const letters = all.map((job) => GRID_LETTERS[job?.slow === true ? 'slow' : (job?.state ?? 'waiting')]);
    let failed = 0;
    const ends = [...this.#endedAt].map(
      ([{ status }, { time }], at) => [time, at + 1, (failed += Number(status !== 0))] as const,
    );
    return {
      ...this.#view(),
      running: inState('running').length,
      interrupted: 0,
      jobs: [...inState('running').slice(0, MAX_LISTED_JOBS), ...inState('failed').slice(0, MAX_LISTED_JOBS)],
      grid: letters.join(''),
      timeline: [[this.#submitted, 0, 0], ...ends, [this.#now(), ends.length, failed]],
    };
  }

  async output(number: number, seq: number): Promise<SweepJobOutput> {
    this.#check(number);
    const text = this.#linesOf(seq)
      .map((line) => `${line}\n`)
      .join('');
    return { facts: this.#job(seq), stdout: { text, skippedBytes: 0 }, stderr: { text: '', skippedBytes: 0 } };
  }

  async act(number: number, request: SweepAction): Promise<string> {
    this.#check(number);
    if (request.action === 'throttle') {
      if (!/^(?:[1-9]\d?|default)$/.test(request.jobs))
        throw new PlumpError('PLUMP_USAGE', 'the demo takes 1 to 99 jobs');
      this.#throttle = request.jobs === 'default' ? undefined : request.jobs;
    } else if (request.action === 'kill') {
      const job = this.#tries.get(request.job);
      if (job !== undefined && job.status === undefined) this.#world.end(job, SIGTERM_STATUS);
    } else if (request.action === 'retry') {
      this.#isRetried = true;
      for (const [seq, job] of this.#tries) if (job.status !== 0 && this.#endedAt.delete(job)) this.#tries.delete(seq);
    } else this.#isPaused = request.action === 'pause';
    return '';
  }

  #check(number: number): void {
    if (number !== NUMBER || this.#total === 0) throw new PlumpError('PLUMP_REFUSED', `you have no sweep ${number}`);
  }

  #tick(): void {
    const { clock } = this.#world;
    clock.after(TICK_MS, () => this.#tick());
    for (const [seq, job] of this.#tries) {
      if (!this.#isRetried && seq % FAILING_EVERY === 0 && job.state === 'running' && job.cpuMs > 0)
        this.#world.end(job, 1);
      if (job.state === 'queued' && this.#isPaused && this.#tries.delete(seq)) this.#world.end(job, SIGTERM_STATUS);
      else if (job.status !== undefined && !this.#endedAt.has(job))
        this.#endedAt.set(job, { time: this.#now(), elapsedMs: clock.now() - job.startedMs });
    }
    const limit = this.#isPaused ? 0 : Number(this.#throttle ?? DEFAULT_LIMIT);
    for (let seq = 1; seq <= this.#total && this.#tries.size - this.#endedAt.size < limit; seq++) {
      if (this.#tries.has(seq)) continue;
      const seconds = seq === HANGING_JOB && !this.#isRetried ? Infinity : JOB_SECONDS * (0.5 + this.#world.random());
      const label = { kind: 'sweep', number: NUMBER, job: seq, command: commandOf(seq) } as const;
      this.#tries.set(seq, this.#world.submit({ argv: ['./dock'], label, memoryMB: 300, seconds, start: 'queue' }));
    }
  }

  #view(): SweepView {
    const [total, done] = [this.#total, this.#endedAt.size];
    const failed = [...this.#endedAt.keys()].filter(({ status }) => status !== 0).length;
    const time = (ms: number) => new Date(ms).toISOString();
    const facts = {
      number: NUMBER,
      command: commandOf('{}'),
      directory: '/home/demo',
      joblog: '',
      total,
      done,
      failed,
    };
    const view = {
      ...facts,
      submitted: time(this.#submitted),
      ...(this.#throttle !== undefined && { throttle: this.#throttle }),
    };
    if (done === total)
      return {
        ...view,
        state: failed > 0 ? 'failed' : 'done',
        ended: time([...this.#endedAt.values()].at(-1)?.time ?? 0),
      };
    if (this.#isPaused) return { ...view, state: 'waiting', paused: true };
    const expectedEnd = time(this.#submitted + ((this.#now() - this.#submitted) * total) / Math.max(1, done));
    return { ...view, state: 'running', ...(done > 0 && { expectedEnd }) };
  }

  #job(seq: number): (SweepJob & { readonly state: 'running' | 'done' | 'failed' }) | undefined {
    const job = this.#tries.get(seq);
    if (job === undefined || job.hosts.length === 0) return undefined;
    const elapsedMs = this.#endedAt.get(job)?.elapsedMs ?? this.#world.clock.now() - job.startedMs;
    const facts = {
      job: seq,
      command: commandOf(seq),
      host: job.hosts.at(-1) ?? '',
      elapsedMs,
      lastLines: this.#linesOf(seq).slice(-1),
    };
    if (job.status === undefined) return { ...facts, state: 'running', slow: elapsedMs > 6000 * JOB_SECONDS };
    return job.status === 0 ? { ...facts, state: 'done' } : { ...facts, state: 'failed', text: `status ${job.status}` };
  }

  #linesOf(seq: number): string[] {
    const { lines = [], status, spec } = this.#tries.get(seq) ?? {};
    const outcome =
      status === 1 ? 'error: the ligand has no 3D coordinates' : status === 0 ? 'best pose found' : 'searching poses';
    return lines.length === 0 ? [] : [...lines, spec?.seconds === Infinity ? 'step 14: no convergence yet' : outcome];
  }
}
