// The simulator's main loop: starts jobs, carries out migrations and applies the events of a scenario.
import { STARVATION, wasStarved } from '../../../jobs/job/core/fair-share.ts';
import { seededRandom } from '../../../common/base/seeded-random.ts';
import type { Handle } from '../../../common/model/member/load-message.ts';
import type { StartPlace } from '../core/queue/starter.ts';
import { liarAgent } from './liar-agent.ts';
import { POLL_INTERVAL_MS, Measures } from './measures.ts';
import type { MakeAgent } from './member-agent.ts';
import { isDynamic, type JobGroup, type MemberEvent, type Scenario } from './scenario.ts';
import { SimJob } from './sim-job.ts';
import { SimMember, type SimWorld } from './sim-member.ts';
import { SimNetwork } from './sim-network.ts';
import { type SimResult, simResult } from './sim-result.ts';
import { VirtualClock } from './virtual-clock.ts';

/** The time that the membership protocol typically needs to detect a dead member. */
const DETECT_MS = 7000;
/** A leaving member waits this long for its jobs to migrate. */
const LEAVE_MS = 10_000;
/** A balanced static scenario runs for this many more seconds, to show that it stays balanced. */
const SETTLE_S = 15;

/** Runs one scenario with one kind of agent. */
export class Simulation implements SimWorld {
  readonly clock = new VirtualClock();
  readonly random: () => number;
  readonly moveCost: Scenario['move'];
  readonly measures: Measures;
  readonly #scenario: Scenario;
  readonly #members: SimMember[];
  readonly #network: SimNetwork;
  /** The members that the others consider alive, and the index of each in that list. */
  readonly #alive: Handle[] = [];
  readonly #aliveAt = new Map<Handle, number>();
  #jobs = 0;

  constructor(scenario: Scenario, makeAgent: MakeAgent, seed: number) {
    this.random = seededRandom(seed);
    this.moveCost = scenario.move;
    this.#scenario = scenario;
    const kinds = scenario.members.flatMap((group) => Array.from({ length: group.count }, () => group));
    this.measures = new Measures(kinds.length);
    this.#members = kinds.map((kind, handle) => {
      const liar = scenario.liars.find((entry) => entry.member === handle + 1);
      const make = liar === undefined ? makeAgent : liarAgent(liar.how);
      return new SimMember(handle, kind, this, make, liar !== undefined);
    });
    const size = { members: kinds.length, loss: scenario.loss };
    this.#network = new SimNetwork(this.clock, this.random, size, (from, to, message) => {
      const member = this.#members[to];
      if (member?.on) member.agent?.receive(from, message);
      return member?.on === true;
    });
  }

  /** Runs the scenario to its end. */
  run(): SimResult {
    for (const member of this.#members) this.#boot(member);
    for (const group of this.#scenario.jobs) this.#plan(group);
    for (const event of this.#scenario.events) this.clock.after(event.atS * 1000, () => this.#applyEvent(event));
    const dynamic = isDynamic(this.#scenario);
    const end = this.#scenario.seconds * 1000;
    while (this.clock.now() < end) {
      this.clock.pass(POLL_INTERVAL_MS);
      this.measures.sample(this.#members, this.clock.now());
      this.#network.sample();
      for (const { on, handle, agent } of dynamic ? this.#members : [])
        if (on && this.#network.isSettled(handle) && (agent?.unclaimedSlots?.() ?? 0) > 0)
          throw new Error(`member ${handle + 1} has leaked a slot after ${this.clock.now()} ms`);
      const since = this.measures.balancedSinceS;
      if (!dynamic && since !== undefined && this.clock.now() / 1000 - since > SETTLE_S) break;
    }
    return simResult(this.#scenario, this.measures, this.#network, this.clock.now() / 1000);
  }

  send(from: Handle, to: Handle, message: Parameters<SimNetwork['send']>[2]): void {
    this.#network.send(from, to, message);
  }

  members(): number {
    return this.#alive.length;
  }

  isMember(member: Handle): boolean {
    return this.#aliveAt.has(member);
  }

  randomMember(self: Handle): Handle | undefined {
    const count = this.#alive.length;
    const own = this.#aliveAt.get(self);
    if (own === undefined) return count === 0 ? undefined : this.#alive[Math.floor(this.random() * count)];
    if (count < 2) return undefined;
    const at = Math.floor(this.random() * (count - 1));
    return this.#alive[at >= own ? at + 1 : at];
  }

  move(job: SimJob, from: SimMember, to: Handle, seq: number, forced = false): void {
    const target = this.#members[to] as SimMember;
    const home = this.#members[job.home];
    const allowed = forced || home?.agent?.allows(to) !== false;
    const landed = forced ? () => {} : target.on && allowed ? target.agent?.arriving(from.handle, seq) : undefined;
    if (landed === undefined || !target.on) return void this.clock.after(0, () => from.agent?.moveEnded(to, false));
    const { fixedS, linkMBs } = this.moveCost;
    from.cpu.remove(job, this.clock.now());
    this.#replan(from);
    from.inFlight.count++;
    from.inFlight.memoryMB += job.memoryMB;
    target.incoming++;
    // Concurrent transfers at either end share that end's link.
    const sharers = Math.max(1, from.inFlight.count, target.incoming);
    const seconds = fixedS + (job.memoryMB * (Number.isFinite(linkMBs) ? sharers : 0)) / linkMBs;
    const lives = [from.cpu, target.cpu] as const;
    this.clock.after(seconds * 1000, () => this.#moveDone(job, [from, target], lives, seconds, landed));
  }

  clockChanged(member: SimMember): void {
    this.#replan(member);
  }

  #moveDone(
    job: SimJob,
    [from, target]: readonly [SimMember, SimMember],
    lives: readonly [object, object],
    seconds: number,
    landed: () => void,
  ): void {
    const now = this.clock.now();
    target.incoming--;
    landed();
    const fromLives = from.on && from.cpu === lives[0];
    const targetLives = target.on && target.cpu === lives[1];
    if (fromLives) {
      from.inFlight.count--;
      from.inFlight.memoryMB -= job.memoryMB;
    }
    if (targetLives) {
      job.moved(target.handle, now);
      this.measures.moved(job, now, seconds);
      this.#arrive(job, target);
      if (this.#scenario.liars.length > 0) this.#scheduleStarvationCheck(job, target);
    } else if (fromLives) this.#arrive(job, from);
    else this.#lose(job);
    if (fromLives) from.agent?.moveEnded(target.handle, targetLives);
  }

  #boot(member: SimMember): void {
    member.boot();
    if (this.#aliveAt.has(member.handle)) return;
    this.#aliveAt.set(member.handle, this.#alive.push(member.handle) - 1);
  }

  #plan(group: JobGroup): void {
    for (let i = 0; i < group.count; i++) {
      const atS = group.fromS + this.random() * (group.toS - group.fromS);
      const home = group.home === 'any' ? Math.floor(this.random() * this.#members.length) : group.home - 1;
      const [minS, maxS] = group.cpuS ?? [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
      const wholeS = group.cpuS === undefined ? minS : minS + this.random() * (maxS - minS);
      const facts = { weight: 100 * group.use, memoryMB: group.memoryMB, wholeS };
      const job = new SimJob(this.#jobs++, home, facts);
      if (atS === 0) this.#submit(job, group);
      else this.clock.after(atS * 1000, () => this.#submit(job, group));
    }
  }

  #submit(job: SimJob, { placed, now }: JobGroup): void {
    const home = this.#members[job.home] as SimMember;
    if (!home.on || home.starves) return;
    job.submittedMs = job.startedMs = this.clock.now();
    home.ownJobs.add(job);
    if (!placed) return this.#arrive(job, home);
    const { weight, memoryMB } = job;
    const place = () => home.agent?.place({ weight, memoryMB, mayBeOn: undefined }, (at) => this.#start(job, at));
    if (now === true || home.agent?.enqueue === undefined) return place();
    home.agent.enqueue({
      user: '',
      memoryMB,
      mayBeOn: () => true,
      userJobs: () => home.ownJobs.size,
      onWait: () => {},
      start: (slot) => (slot === undefined ? place() : this.#start(job, slot)),
    });
  }

  #start(job: SimJob, { member, seq }: StartPlace): void {
    const place = this.#members[member] as SimMember;
    const landed = seq === undefined || !place.on ? undefined : place.agent?.arriving(job.home, seq);
    // If the target refuses after all, the job starts at home.
    const there = landed === undefined ? (this.#members[job.home] as SimMember) : place;
    const begin = () => {
      landed?.();
      job.startedMs = this.clock.now();
      if (there.on) this.#arrive(job, there);
      else this.#lose(job);
    };
    const { startS = 0 } = this.#scenario;
    if (startS > 0) this.clock.after(startS * 1000, begin);
    else begin();
  }

  #lose(job: SimJob): void {
    this.measures.lost++;
    this.#members[job.home]?.ownJobs.delete(job);
    job.place = -1;
  }

  #arrive(job: SimJob, member: SimMember): void {
    job.host = member.handle;
    member.cpu.add(job, this.clock.now());
    this.#replan(member);
  }

  /** By member: the timer for the next job that ends. */
  readonly #ends = new Map<Handle, Disposable>();

  /** Reschedules that timer after the member's set of jobs changed. */
  #replan(member: SimMember): void {
    this.#ends.get(member.handle)?.[Symbol.dispose]();
    this.#ends.delete(member.handle);
    if (member.starves || !isDynamic(this.#scenario)) return;
    const next = member.cpu.nextEnd(this.clock.now());
    if (next === undefined || !Number.isFinite(next.ms)) return;
    this.#ends.set(
      member.handle,
      this.clock.after(next.ms, () => {
        member.cpu.remove(next.job, this.clock.now());
        this.measures.ended(next.job, this.clock.now());
        this.#members[next.job.home]?.ownJobs.delete(next.job);
        this.#replan(member);
        member.agent?.finished?.(next.job);
        member.agent?.emptier();
      }),
    );
  }

  /** Schedules the home's check of whether the job is starved on its new host. */
  #scheduleStarvationCheck(job: SimJob, host: SimMember): void {
    const arrivedMs = this.clock.now();
    const promised = host.cpu.rate;
    this.clock.after(STARVATION.judgeMs, () => {
      if (job.host !== host.handle || job.place < 0 || job.movedMs !== arrivedMs) return;
      const wanted = STARVATION.judgeMs / 1000;
      const got = host.starves ? 0 : host.cpu.rate * wanted;
      if (!wasStarved(promised, got, wanted, STARVATION.minWork)) return;
      const home = this.#members[job.home] as SimMember;
      if (!home.on) return;
      home.agent?.starved(host.handle);
      this.move(job, host, home.handle, 0, true);
    });
  }

  #applyEvent(event: MemberEvent): void {
    const member = this.#members[event.member - 1] as SimMember;
    if (event.what === 'boot') {
      if (!member.on) this.#boot(member);
    } else if (event.what === 'crash') {
      this.#powerOff(member);
      this.clock.after(DETECT_MS, () => this.#declareDead(member));
    } else {
      member.leaving = true;
      member.agent?.setLeaving(true);
      this.clock.after(LEAVE_MS, () => {
        this.#powerOff(member);
        this.#declareDead(member);
      });
    }
  }

  #powerOff(member: SimMember): void {
    if (!member.on) return;
    for (const job of member.cpu.jobs) this.#lose(job);
    this.#ends.get(member.handle)?.[Symbol.dispose]();
    member.powerOff();
  }

  #declareDead(member: SimMember): void {
    const at = this.#aliveAt.get(member.handle);
    if (member.on || at === undefined) return;
    const last = this.#alive.pop() as Handle;
    this.#aliveAt.delete(member.handle);
    if (last !== member.handle) {
      this.#alive[at] = last;
      this.#aliveAt.set(last, at);
    }
    for (const other of this.#members) if (other.on) other.agent?.gone(member.handle);
  }
}
