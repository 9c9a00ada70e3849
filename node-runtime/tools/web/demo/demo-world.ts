// Runs the demo's members and jobs on the simulator. Unlike a scenario, it has no end and can be steered while it runs.
import type { StartPlace } from '../../../policy/balance/core/queue/starter.ts';
import type { SimJob } from '../../../policy/balance/simulator/sim-job.ts';
import type { SimMember, SimWorld } from '../../../policy/balance/simulator/sim-member.ts';
import { SimNetwork } from '../../../policy/balance/simulator/sim-network.ts';
import { VirtualClock } from '../../../policy/balance/simulator/virtual-clock.ts';
import { seededRandom } from '../../../common/base/seeded-random.ts';
import type { MoveReport } from '../../../common/model/job/job.ts';
import type { Handle, LoadMessage } from '../../../common/model/member/load-message.ts';
import { DemoJob, type DemoJobSpec, HOME } from './demo-job.ts';
import { DemoMember } from './demo-member.ts';

const TICK_MS = 500;
const FIRST_PID = 4100;
/** The exit status of a job whose host lost power. */
const LOST_STATUS = 125;

export class DemoWorld implements SimWorld {
  readonly clock = new VirtualClock();
  readonly random = seededRandom(1);
  readonly moveCost = { fixedS: 0.6, linkMBs: 400 };
  readonly all: readonly DemoMember[];
  readonly home: DemoMember;
  /** The jobs that have not ended, by PID. */
  readonly jobs = new Map<number, DemoJob>();
  readonly #network: SimNetwork;
  readonly #onMoved: (report: MoveReport, isAutomatic: boolean) => void;
  onEnded: ((job: DemoJob) => void) | undefined;
  #alive: readonly DemoMember[];
  #nextPid = FIRST_PID;

  constructor(members: number, onMoved: (report: MoveReport, isAutomatic: boolean) => void) {
    this.#onMoved = onMoved;
    this.all = this.#alive = Array.from({ length: members }, (_, handle) => new DemoMember(handle, this));
    this.home = this.member(HOME);
    this.#network = new SimNetwork(this.clock, this.random, { members, loss: 0 }, (from, to, message) => {
      this.member(to).agent?.receive(from, message);
      return true;
    });
    for (const member of this.all) member.boot();
    this.#tick();
  }

  member(handle: Handle): DemoMember {
    return this.all[handle] as DemoMember;
  }

  send(from: Handle, to: Handle, message: LoadMessage): void {
    this.#network.send(from, to, message);
  }

  members(): number {
    return this.#alive.length;
  }

  isMember(handle: Handle): boolean {
    return this.member(handle).on;
  }

  randomMember(self: Handle): Handle | undefined {
    const others = this.#alive.length - 1;
    const chosen = others === 0 ? undefined : this.#alive[Math.floor(this.random() * others)];
    return (chosen?.handle === self ? this.#alive[others] : chosen)?.handle;
  }

  /** Carries out a migration that a balancer proposed. */
  move(job: SimJob, from: SimMember, to: Handle, seq: number): void {
    const target = this.member(to);
    const arrived = target.agent?.arriving(from.handle, seq);
    if (arrived === undefined) return void this.clock.after(0, () => from.agent?.moveEnded(to, false));
    this.migrate(job as DemoJob, target, true, (report) => {
      arrived();
      from.agent?.moveEnded(to, report !== undefined);
    });
  }

  /** @param done gets no report if the job ended, or if the target lost power meanwhile */
  migrate(job: DemoJob, target: DemoMember, isAutomatic: boolean, done: (report?: MoveReport) => void): void {
    const source = this.member(job.host);
    const totalMs = Math.round(1000 * (this.moveCost.fixedS + job.memoryMB / this.moveCost.linkMBs));
    this.#leaveCpu(job);
    job.state = 'moving';
    source.inFlight.count++;
    this.clock.after(totalMs, () => {
      source.inFlight.count = Math.max(0, source.inFlight.count - 1);
      if (job.state === 'ended') return done();
      if (!target.on) return (this.#run(job, source), done());
      const frozenMs = Math.round(40 + 60 * this.random() + job.memoryMB / 10);
      const figures = { bytes: job.memoryMB * 2 ** 20, frozenMs, stillMs: frozenMs, totalMs, steps: [] };
      const report = { id: `demo-${job.id}`, pid: job.id, from: source.name, to: target.name, ...figures };
      job.moved(target.handle, this.clock.now());
      job.lines.push(`moved to ${target.name}`);
      this.#run(job, target);
      this.#onMoved(report, isAutomatic);
      done(report);
    });
  }

  submit(spec: DemoJobSpec): DemoJob {
    const job = new DemoJob(this.#nextPid, spec);
    const { memoryMB, start, allowed } = spec;
    this.#nextPid += 1 + Math.floor(3 * this.random());
    this.jobs.set(job.id, job);
    job.startedMs = this.clock.now();
    const isAllowed = (handle: Handle) => allowed?.has(handle) !== false;
    job.mayBeOn = (handle) =>
      isAllowed(handle) && job.cpuFlags.every((flag) => this.member(handle).cpuFlags.includes(flag));
    const place = () =>
      this.home.agent?.place({ weight: job.weight, memoryMB, mayBeOn: isAllowed }, (at) => this.#start(job, at));
    if (typeof start === 'number') this.#begin(job, this.member(start));
    else if (start === 'now') place();
    else
      job.queueEntry = this.home.agent?.enqueue?.({
        user: 'demo',
        batch: spec.label?.kind,
        memoryMB,
        mayBeOn: isAllowed,
        userJobs: () => this.jobs.size,
        onWait: () => job.lines.push('waits for a free CPU'),
        start: (slot) => (slot === undefined ? place() : this.#start(job, slot)),
      });
    return job;
  }

  setStopped(job: DemoJob, isStopped: boolean): void {
    job.isStopped = isStopped;
    this.#leaveCpu(job);
    if (job.state === 'running') this.#run(job, this.member(job.host));
  }

  end(job: DemoJob, status: number): void {
    if (job.state === 'queued') job.queueEntry?.[Symbol.dispose]();
    this.#leaveCpu(job);
    this.jobs.delete(job.id);
    job.state = 'ended';
    job.status = status;
    this.onEnded?.(job);
    this.member(job.host).agent?.emptier();
  }

  /** Switches a node on, or cuts its power. */
  setPower(member: DemoMember, isOn: boolean): void {
    if (member.on === isOn) return;
    if (isOn) member.boot();
    else member.powerOff();
    this.#alive = this.all.filter(({ on }) => on);
    if (isOn) return;
    member.offSinceMs = this.clock.now();
    for (const other of this.#alive) other.agent?.gone(member.handle);
    for (const job of this.jobs.values()) if (job.host === member.handle) this.end(job, LOST_STATUS);
  }

  /** Returns the share of one CPU that a job gets now, in percent. */
  cpuPercent(job: DemoJob): number {
    const { cpu, kind } = this.member(job.host);
    return job.place < 0 ? 0 : Math.round(100 * Math.min(1, (100 * kind.cpus) / cpu.work));
  }

  #start(job: DemoJob, { member, seq }: StartPlace): void {
    const arrived = seq === undefined ? undefined : this.member(member).agent?.arriving(HOME, seq);
    arrived?.();
    if (job.state !== 'ended') this.#begin(job, arrived === undefined ? this.home : this.member(member));
  }

  #begin(job: DemoJob, host: DemoMember): void {
    job.queuedMs = this.clock.now() - job.startedMs;
    job.startedMs = this.clock.now();
    job.cpuFlags = host.cpuFlags;
    job.lines.push(`started on ${host.name}`);
    this.#run(job, host);
  }

  #run(job: DemoJob, host: DemoMember): void {
    job.host = host.handle;
    if (job.hosts.at(-1) !== host.name) job.hosts.push(host.name);
    job.state = 'running';
    this.updatePin(job);
    if (!job.isStopped) host.cpu.add(job, this.clock.now());
  }

  /** Hides a job from the balancers while it is locked, or while its home has `stay`. */
  updatePin(job: DemoJob): void {
    job.pinned = job.locked || this.home.settings.stay === true;
  }

  #leaveCpu(job: DemoJob): void {
    if (job.place >= 0) this.member(job.host).cpu.remove(job, this.clock.now());
  }

  /** Counts CPU time and ends the jobs that are done. */
  #tick(): void {
    this.clock.after(TICK_MS, () => this.#tick());
    for (const job of this.jobs.values()) job.cpuMs += (TICK_MS * this.cpuPercent(job)) / 100;
    for (const { cpu } of this.#alive)
      for (let next = cpu.nextEnd(this.clock.now()); next?.ms === 0; next = cpu.nextEnd(this.clock.now()))
        this.end(next.job as DemoJob, 0);
  }
}
