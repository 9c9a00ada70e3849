// The simulated cluster behind `plumpos web --demo`. Its balancers, history, metrics and settings are the real code.
import type { Clock } from '../../../common/base/clock.ts';
import { makeLog } from '../../../common/base/log.ts';
import { EventRing } from '../../../common/events/events.ts';
import { IN_MEMORY } from '../../../policy/history/history-file.ts';
import { History } from '../../../policy/history/history.ts';
import type { ClusterEvent } from '../../../common/model/event.ts';
import type { HistoryView } from '../../../common/model/history.ts';
import { JobMetrics } from '../../../common/model/job/job-metrics.ts';
import type { JobView, MoveReport } from '../../../common/model/job/job.ts';
import type { ControlOps, ControlRequest, ControlResult } from '../../../common/model/member/member-control.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import type { PowerApi } from '../../../common/model/member/power.ts';
import type { Check } from '../../../common/model/member/status.ts';
import type { JobSettings } from '../../../policy/settings/job-settings.ts';
import { controlFor, controlMembers } from '../../../policy/settings/member-control.ts';
import type { WebCluster } from '../web-cluster.ts';
import type { Refusals } from '../wire.ts';
import { DEMO_UID, DemoJobs } from './demo-jobs.ts';
import { demoPower } from './demo-power.ts';
import { DemoRuns } from './demo-runs.ts';
import { DemoWorld } from './demo-world.ts';
import { DemoSweep } from './demo-sweep.ts';

const STEP_MS = 100;
/** After a longer pause, such as a laptop's sleep, the simulation skips the time instead of catching up. */
const MAX_STEP_MS = 10_000;

export class DemoCluster implements WebCluster, Disposable {
  readonly user = 'demo';
  readonly isDemo = true;
  readonly world: DemoWorld;
  readonly jobs: DemoJobs;
  readonly runs: DemoRuns;
  readonly sweeps: DemoSweep;
  readonly power: PowerApi;
  readonly history: HistoryView;
  refusals: Refusals = {};
  checks: readonly Check[] = [];
  readonly #events: EventRing;
  readonly #metrics = new JobMetrics();
  readonly #recorder: History;
  /** The wall-clock time at which the simulator's clock was 0. */
  #epoch: number;
  #timer: NodeJS.Timeout | undefined;

  /** @param pastMs how long before now the simulation begins, so that it can have a history */
  constructor(members: number, pastMs: number) {
    this.#epoch = Date.now() - pastMs;
    this.world = new DemoWorld(members, (report, isAutomatic) => this.#onMoved(report, isAutomatic));
    this.jobs = new DemoJobs(this.world, (ms) => this.#epoch + ms);
    this.runs = new DemoRuns(this.world, this.jobs);
    this.sweeps = new DemoSweep(this.world, () => this.now());
    const simulated = this.world.clock;
    const clock: Clock = {
      now: () => simulated.now(),
      wall: () => this.now(),
      after: (ms, action) => simulated.after(ms, action),
    };
    this.power = demoPower(this.world, this.jobs, clock, () => this.#views());
    this.#events = new EventRing(clock, makeLog({ write: () => {}, wall: clock.wall, level: 'error' }));
    this.#recorder = new History({
      file: IN_MEMORY,
      clock,
      members: () => this.#views(),
      jobs: () => this.#jobsThat({ areQueued: false }),
      queuedUsers: () => this.#jobsThat({ areQueued: true }).map(({ uid }) => uid),
      publish: (type, text) => this.#events.publish(type, text),
    });
    this.#events.observe((event) => (this.#metrics.observe(event), this.#recorder.observe(event)));
    this.world.onEnded = (job) => this.#recorder.recordEnd(this.jobs.recordOf(job));
    this.history = this.#recorder.viewFor(DEMO_UID);
  }

  /** Simulates the time up to now, and then keeps pace with the wall clock. */
  run(): this {
    const { clock } = this.world;
    clock.pass(Math.max(0, Date.now() - this.now()));
    this.#timer = setInterval(() => {
      const behindMs = Date.now() - this.now();
      const stepMs = Math.max(0, Math.min(behindMs, MAX_STEP_MS));
      this.#epoch += behindMs - stepMs;
      clock.pass(stepMs);
    }, STEP_MS);
    return this;
  }

  now(): number {
    return Math.round(this.#epoch + this.world.clock.now());
  }

  async status(): ReturnType<WebCluster['status']> {
    return { name: this.world.home.name, phase: 'joined', checks: this.checks };
  }

  async nodes(): Promise<NodeView[]> {
    return this.#views();
  }

  async events(after: number): Promise<readonly ClusterEvent[]> {
    return this.#events.since(after);
  }

  async metrics(): Promise<string> {
    const queued = this.#jobsThat({ areQueued: true }).length;
    return `${this.#metrics.lines({ running: this.world.jobs.size - queued, queued }).join('\n')}\n`;
  }

  async control(request: ControlRequest): Promise<ControlResult[]> {
    const members = this.#views();
    return await controlMembers(members, (overlay) => this.#controlOf(members, overlay), request);
  }

  niceOf(pid: number): number | undefined {
    return this.world.jobs.get(pid)?.nice;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#recorder[Symbol.dispose]();
  }

  #views(): NodeView[] {
    return this.world.all.map((member) => member.view(this.world.clock.now()));
  }

  #jobsThat({ areQueued }: { readonly areQueued: boolean }): JobView[] {
    return this.jobs.views().filter(({ state }) => (state === 'queued') === areQueued);
  }

  #onMoved(report: MoveReport, isAutomatic: boolean): void {
    const text = `job ${report.pid} moved from ${report.from} to ${report.to}`;
    this.#events.publish('job.moved', text, { ...report, ...(isAutomatic && { why: 'load' }) });
  }

  #controlOf(members: readonly NodeView[], overlay: string): ControlOps {
    const { world, jobs } = this;
    const member = world.member(members.findIndex((view) => view.overlay === overlay));
    const set = (patch: JobSettings) => {
      member.configure(patch);
      if (member === world.home) for (const job of world.jobs.values()) world.updatePin(job);
    };
    const deps = {
      settings: { get: () => member.settings, set },
      events: { publish: () => {} },
      members: () => [{ ...member.view(0), self: true }],
      unfit: () => member.refusal(),
      migration: { status: {} },
      expel: () => jobs.sweep(({ host }) => host === member.handle, 'best'),
      bring: () => jobs.sweep(() => member === world.home, 'home'),
    };
    return controlFor(deps, world.home.overlay);
  }
}
