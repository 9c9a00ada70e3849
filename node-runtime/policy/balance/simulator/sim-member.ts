// A member in a simulation.
import { VERSIONS_PER_SECOND } from '../core/balance-context.ts';
import type { BalanceHost } from '../core/balance-host.ts';
import type { JobFacts } from '../core/offload/job-choice.ts';
import type { MoveCost } from '../core/offload/move-cost.ts';
import { Throttling } from '../core/speed/throttling.ts';
import type { CoreLayout } from '../../../common/model/cpu/speed.ts';
import type { Handle, LoadMessage } from '../../../common/model/member/load-message.ts';
import type { MakeAgent, MemberAgent } from './member-agent.ts';
import type { MemberGroup } from './scenario.ts';
import { SimCpu } from './sim-cpu.ts';
import type { SimJob } from './sim-job.ts';
import type { VirtualClock } from './virtual-clock.ts';

/** The parts of the simulation that a member uses. */
export interface SimWorld {
  readonly clock: VirtualClock;
  readonly random: () => number;
  readonly moveCost: { readonly fixedS: number; readonly linkMBs: number };
  send(from: Handle, to: Handle, message: LoadMessage): void;
  members(): number;
  isMember(member: Handle): boolean;
  randomMember(self: Handle): Handle | undefined;
  move(job: SimJob, from: SimMember, to: Handle, seq: number): void;
  /** Called when a member's clock rate has changed. */
  clockChanged?(member: SimMember): void;
}

const PERIOD_MS = 1000;

/** The CPUs, the memory and the agent of one simulated member. */
export class SimMember implements BalanceHost {
  readonly handle: Handle;
  readonly kind: MemberGroup;
  readonly starves: boolean;
  on = false;
  /** The member is about to leave, so its load does not count towards the balance. */
  leaving = false;
  cpu: SimCpu;
  agent: MemberAgent | undefined;
  readonly inFlight = { count: 0, memoryMB: 0 };
  /** The number of jobs that are migrating here. */
  incoming = 0;
  /** The jobs whose home this is and that have neither ended nor been lost. */
  readonly ownJobs = new Set<SimJob>();
  readonly #world: SimWorld;
  readonly #makeAgent: MakeAgent;
  #bootCount = 0;
  /** The seconds of work that it has not cooled down from. */
  #heatS = 0;
  #throttling = new Throttling();

  constructor(handle: Handle, kind: MemberGroup, world: SimWorld, makeAgent: MakeAgent, starves: boolean) {
    this.handle = handle;
    this.kind = kind;
    this.starves = starves;
    this.#world = world;
    this.#makeAgent = makeAgent;
    this.cpu = new SimCpu(kind.cpus, kind.speed, kind.layout);
  }

  /** Powers the member on, without jobs and with a higher entry version than before. */
  boot(): void {
    const { clock, random } = this.#world;
    const bootCount = ++this.#bootCount;
    this.on = true;
    this.leaving = false;
    this.cpu = new SimCpu(this.kind.cpus, this.kind.speed, this.kind.layout);
    this.#heatS = 0;
    this.#throttling = new Throttling();
    this.inFlight.count = 0;
    this.inFlight.memoryMB = 0;
    const firstVersion = 1 + Math.floor((VERSIONS_PER_SECOND * clock.now()) / 1000);
    const agent = this.#makeAgent({ self: this.handle, host: this, clock, random, firstVersion });
    this.agent = agent;
    const tick = () => {
      if (bootCount !== this.#bootCount || !this.on) return;
      this.#followHeat();
      agent.tick();
      clock.after(PERIOD_MS, tick);
    };
    clock.after(random() * PERIOD_MS, tick);
  }

  powerOff(): void {
    this.on = false;
    this.ownJobs.clear();
    this.#bootCount++;
    this.agent?.[Symbol.dispose]();
    this.agent = undefined;
  }

  /** Returns the number of CPU-bound jobs per reference CPU. */
  crowd(): number {
    return this.cpu.work / 100 / ((this.kind.cpus * this.kind.speed) / 10_000);
  }

  send(to: Handle, message: LoadMessage): void {
    if (this.on) this.#world.send(this.handle, to, message);
  }

  members(): number {
    return this.#world.members();
  }

  isMember(member: Handle): boolean {
    return this.#world.isMember(member);
  }

  randomMember(): Handle | undefined {
    return this.#world.randomMember(this.handle);
  }

  jobs(): Iterable<JobFacts> {
    return this.cpu.jobs;
  }

  jobCount(): number {
    return this.cpu.jobs.length;
  }

  work(): number {
    return this.cpu.work;
  }

  cpus(): number {
    return this.kind.cpus;
  }

  speed(): number {
    return Math.max(1, Math.round(this.kind.speed * this.#throttling.share));
  }

  layout(): CoreLayout | undefined {
    return this.kind.layout;
  }

  freeMB(): number {
    return this.kind.memoryMB - this.cpu.memoryMB;
  }

  shortMB(): number {
    return Math.max(0, -this.freeMB());
  }

  /** A simulated move takes no CPU time from other jobs. */
  moveCost(): MoveCost {
    return { ...this.#world.moveCost, cpuS: 0 };
  }

  outgoing(): { readonly count: number; readonly memoryMB: number } {
    return this.inFlight;
  }

  move(job: JobFacts, to: Handle, seq: number): void {
    this.#world.move(job as SimJob, this, to, seq);
  }

  /** Lets the member heat up or cool down for one period. It learns of its clock rate as a real one does. */
  #followHeat(): void {
    const { throttle } = this.kind;
    if (throttle === undefined) return;
    const isBusy = this.cpu.jobs.length > 0;
    this.#heatS = Math.min(throttle.afterS, Math.max(0, this.#heatS + ((isBusy ? 1 : -1) * PERIOD_MS) / 1000));
    if (this.#heatS === 0 || this.#heatS === throttle.afterS) {
      this.cpu.setClockShare(this.#heatS === 0 ? 1 : throttle.share, this.#world.clock.now());
      this.#world.clockChanged?.(this);
    }
    this.#throttling.update(isBusy ? this.cpu.clockShare : undefined, PERIOD_MS);
  }
}
