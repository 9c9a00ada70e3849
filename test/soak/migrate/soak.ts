// Drives `plumpos soak migrate`: keeps the job slots filled, and executes the planned migrations and faults.
import { setTimeout as wait } from 'node:timers/promises';
import type { LabUnderTest } from '../../helpers/lab.ts';
import { injectFault, faultText } from './inject-fault.ts';
import { JobsOnHead } from './jobs-on-head.ts';
import type { JobPlan } from './kinds.ts';
import { LiveJob } from './live-job.ts';
import { actions, destination, type Fault, jobsOf, type SoakCluster } from './plan.ts';
import type { Tally } from './report.ts';
import { judge } from './verdict.ts';

/** Matches the agent's default limit of concurrent migrations. */
const MAX_CONCURRENT_MOVES = 2;
/** Migrations requested during one fault. Further ones wait for the repair. */
const MAX_MOVES_PER_FAULT = 5;
const POLL_INTERVAL_MS = 3000;
const STEP_MS = 300;
/** A migration is skipped and counted as failed if its job is not ready within this time. */
const READY_SECONDS = 300;
/** A job that is still running this long after the last migration counts as lost. */
const DRAIN_TIMEOUT_SECONDS = 900;

export interface SoakOptions {
  readonly stage: SoakCluster;
  readonly seed: number;
  /** The number of migrations to request. */
  readonly count: number;
  /** Runs the jobs with `--checkpoint` at this interval. */
  readonly checkpointSeconds?: number | undefined;
  readonly signal: AbortSignal;
  /** Logs one line of progress. */
  readonly say: (text: string) => void;
}

/** One run. It ends when all migrations have been requested and every job has a verdict. */
export class Soak {
  readonly tally: Tally = { moves: [], verdicts: [], faults: {}, leftOver: [] };
  readonly #options: SoakOptions;
  readonly #lab: LabUnderTest;
  readonly #head: JobsOnHead;
  readonly #plans: readonly Generator<JobPlan, never>[];
  readonly #slots: (LiveJob | undefined)[];
  #moving = 0;
  #fault: Fault | undefined;
  #movesInFault = 0;
  #closing = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(lab: LabUnderTest, options: SoakOptions) {
    const { stage, seed, signal } = options;
    this.#lab = lab;
    this.#options = options;
    this.#head = new JobsOnHead(lab, stage.home, signal);
    this.#plans = Array.from({ length: stage.slots }, (_, slot) => jobsOf(slot, seed));
    this.#slots = this.#plans.map(() => undefined);
  }

  async run(): Promise<void> {
    const { stage, seed, count } = this.#options;
    await this.#head.prepare();
    this.#background(this.#superviseJobs());
    let requested = 0;
    for (const action of actions(stage, seed)) {
      if (requested === count) break;
      if (action.kind === 'move') {
        requested++;
        await this.#move(action.slot, action.to);
      } else await this.#startFault(action);
    }
    await this.#until(() => this.#moving === 0 && this.#fault === undefined);
    this.#closing = true;
    const deadline = performance.now() + DRAIN_TIMEOUT_SECONDS * 1000;
    await this.#until(() => this.#slots.every((job) => job === undefined) || performance.now() > deadline);
    const stuck = this.#slots.filter((job) => job !== undefined);
    this.#slots.fill(undefined);
    for (const job of stuck) await this.#recordVerdict(job);
  }

  /** Polls the jobs and replaces those that have ended, until the run is closing and all slots are empty. */
  async #superviseJobs(): Promise<void> {
    while (!this.#closing || this.#slots.some((job) => job !== undefined)) {
      await this.#poll();
      for (const [slot, job] of this.#slots.entries()) {
        if (job?.ended) {
          await this.#recordVerdict(job);
          this.#slots[slot] = undefined;
        }
        if (this.#slots[slot] === undefined && !this.#closing) await this.#start(slot);
      }
      await wait(POLL_INTERVAL_MS, undefined, { signal: this.#options.signal });
    }
  }

  /** Updates the jobs from a snapshot, and returns whether home's agent answered. */
  async #poll(): Promise<boolean> {
    const snapshot = await this.#head.snapshot();
    for (const job of this.#slots) job?.update(snapshot);
    return snapshot.jobs !== undefined;
  }

  async #start(slot: number): Promise<void> {
    const plan = this.#plans[slot]?.next().value as JobPlan;
    const job = new LiveJob(plan);
    this.#slots[slot] = job;
    if (this.#fault?.kind === 'power') job.losesPower(this.#fault.member);
    this.#options.say(`${plan.id}: ${plan.kind}, counts to ${plan.ticks}, ${plan.where}`);
    await this.#head.start(plan, this.#options.checkpointSeconds);
  }

  async #recordVerdict({ plan, id, pid, killedHosts, powerCuts, hasCheckpoint, story }: LiveJob): Promise<void> {
    const outcome = await this.#head.outcome(plan.id);
    const verdict = judge(plan, { ...outcome, killedHosts: [...killedHosts], powerCuts, hasCheckpoint });
    this.tally.verdicts.push(verdict);
    const { fate } = verdict;
    const why = 'why' in verdict ? ` (job ${id}, pid ${pid}): ${verdict.why}; it was ${story.join(', ')}` : '';
    const saved = 'isResumed' in verdict ? ', resumed from a checkpoint' : hasCheckpoint ? ', with a checkpoint' : '';
    this.#options.say(`${plan.id}: ${fate}${saved}${why}`);
    if (hasCheckpoint) await this.#head.removeCheckpoint(id);
  }

  async #move(slot: number, to: string): Promise<void> {
    const { stage, say } = this.#options;
    const deadline = performance.now() + READY_SECONDS * 1000;
    const mayBegin = () =>
      this.#moving < MAX_CONCURRENT_MOVES && (this.#fault === undefined || this.#movesInFault < MAX_MOVES_PER_FAULT);
    await this.#until(() => mayBegin() && (this.#slots[slot]?.ready === true || performance.now() > deadline));
    const job = this.#slots[slot];
    if (job?.pid === undefined || job.host === undefined || !job.ready) {
      this.tally.moves.push({ kind: 'failed', cause: `no job was running for ${READY_SECONDS} s` });
      return;
    }
    const target = destination(stage, to, job.host);
    job.asked = [job.host, target];
    this.#moving++;
    this.#movesInFault++;
    const { pid, plan } = job;
    const migration = this.#head.migrate(pid, target === stage.home ? 'home' : target).then((result) => {
      this.tally.moves.push(result);
      job.story.push(result.kind === 'done' ? `moved to ${target}` : `not moved to ${target}`);
      if (result.kind === 'done') job.host = result.to;
      const how =
        result.kind === 'done'
          ? `frozen ${Math.round(result.frozenMs)} ms of ${Math.round(result.totalMs)}`
          : `${result.kind}: ${result.cause}`;
      say(`${plan.id}: move ${this.tally.moves.length} from ${job.asked?.[0]} to ${target}: ${how}`);
      job.asked = undefined;
      this.#moving--;
    });
    this.#background(migration);
  }

  async #startFault(fault: Fault): Promise<void> {
    await this.#until(() => this.#fault === undefined);
    await wait(fault.delayMs, undefined, { signal: this.#options.signal });
    this.#fault = fault;
    this.#movesInFault = 0;
    this.tally.faults[fault.kind] = (this.tally.faults[fault.kind] ?? 0) + 1;
    this.#options.say(faultText(fault));
    if (fault.kind === 'power') {
      while (!(await this.#poll())) await wait(STEP_MS, undefined, { signal: this.#options.signal });
      this.#recordPowerLoss(fault.member);
    }
    const { stage, signal } = this.#options;
    this.#background(
      injectFault(this.#lab, stage, fault, signal).then(() => {
        this.#fault = undefined;
        this.#options.say(`over: ${faultText(fault)}`);
      }),
    );
  }

  /** Records that every job that may be on this member may be lost with it. */
  #recordPowerLoss(member: string): void {
    for (const job of this.#slots) job?.losesPower(member);
  }

  #background(work: Promise<void>): void {
    work.catch((error: unknown) => {
      this.#failure ??= { error };
    });
  }

  async #until(condition: () => boolean): Promise<void> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure.error;
      if (condition()) return;
      await wait(STEP_MS, undefined, { signal: this.#options.signal });
    }
  }
}
