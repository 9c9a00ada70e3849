// Drives `plumpos soak migrate`. Each slot runs one job after the other and keeps moving it, while faults are injected.
import type { LabUnderTest } from '../../helpers/lab/lab.ts';
import { leftOver } from '../../helpers/lab/left-over.ts';
import { Evidence } from './evidence.ts';
import { faultText, Injector } from './inject-fault.ts';
import { JobsOnHead } from './jobs-on-head.ts';
import { LiveJob } from './live-job.ts';
import { type Fault, faultsOf, jobsOf, movesOf, type PlannedMove, type SeriesName, type Setting } from './plan.ts';
import type { Tally } from './report.ts';
import { judge, type Output } from './verdict.ts';

const STEP_MS = 50;
/** A job's progress is read this often within the time after which it counts as hung. */
const LOOKS_PER_HANG = 12;
/** The run is given up after this many times that time without a successful migration. */
const MAX_STALLED_HANGS = 5;
/** A CRIU that finishes before its kill is no fault, so the kill is repeated with half the delay. */
const CRIU_TRIES = 3;

export interface SoakOptions extends Setting {
  /** The number of migrations that must succeed. */
  readonly count: number;
  /** Runs the jobs with `--checkpoint` at this interval. */
  readonly checkpointSeconds?: number | undefined;
  /** Logs one line of progress. */
  readonly say: (text: string) => void;
}

/** One run. It ends when enough migrations have succeeded and every job has a verdict. */
export class Soak {
  readonly tally: Tally = { moves: [], verdicts: [], faults: {}, faultsInMoves: 0, leftOver: [], evidence: [] };
  readonly #options: SoakOptions;
  readonly #lab: LabUnderTest;
  readonly #head: JobsOnHead;
  readonly #jobs = new Set<LiveJob>();
  readonly #injector: Injector;
  readonly #evidence: Evidence;
  /** What the jobs had written just before their home lost its power, and their files with it. */
  readonly #lastOutputs = new WeakMap<LiveJob, Output>();
  #done = 0;
  #lastDoneAt = performance.now();
  #isHomeUp = true;
  #hasFailed = false;

  constructor(lab: LabUnderTest, options: SoakOptions) {
    const { stage, pace, say } = options;
    this.#lab = lab;
    this.#options = options;
    this.#head = new JobsOnHead(lab, stage.home, pace.tickSeconds);
    this.#injector = new Injector(lab, options, this.#jobs);
    this.#evidence = new Evidence(lab, [stage.home, ...stage.nodes], say);
  }

  async run(): Promise<void> {
    await this.#prepareHome();
    const slots = Array.from({ length: this.#options.stage.slots }, (_, slot) => this.#runSlot(slot));
    try {
      await Promise.all([...slots, this.#injectSeries('kills'), this.#injectSeries('outages'), this.#watchMoves()]);
    } catch (error) {
      this.#hasFailed = true;
      await this.#keep('run', {}).catch(() => {});
      throw error;
    }
    await this.#findLeftovers();
  }

  get #isClosing(): boolean {
    return this.#hasFailed || this.#done >= this.#options.count;
  }

  /** A lab's head runs from RAM, so this is needed after each boot. Without `stay` the balancer would move jobs too. */
  async #prepareHome(): Promise<void> {
    const { stage, pace } = this.#options;
    await this.#lab.answer(stage.home, '/v1/ctl', { body: { stay: true, moves: pace.movesPerMember } });
    await this.#head.prepare();
  }

  async #watchMoves(): Promise<void> {
    const seconds = MAX_STALLED_HANGS * this.#options.pace.hangSeconds;
    await this.#until(() => this.#isClosing || performance.now() - this.#lastDoneAt > seconds * 1000);
    if (!this.#isClosing) throw new Error(`no migration has succeeded for ${seconds} s`);
  }

  async #runSlot(slot: number): Promise<void> {
    const { checkpointSeconds, say } = this.#options;
    const moves = movesOf(slot, this.#options);
    for (const plan of jobsOf(slot, this.#options, checkpointSeconds !== undefined)) {
      await this.#untilHomeSeesNodes();
      if (this.#isClosing) return;
      const job = new LiveJob(plan);
      this.#jobs.add(job);
      say(`${plan.id}: ${plan.kind}, counts to ${plan.ticks}, ${plan.where}`);
      let isOver = false;
      const moving = this.#keepMoving(job, moves, () => isOver);
      const ended = this.#head.run(plan, checkpointSeconds);
      await Promise.race([ended, this.#untilHung(job, () => isOver), moving.then(() => ended)]);
      isOver = true;
      await this.#recordVerdict(job);
      this.#jobs.delete(job);
    }
  }

  /** For a moment after its agent's start, home knows no other member, and refuses a job that must not run at home. */
  async #untilHomeSeesNodes(): Promise<void> {
    const { home } = this.#options.stage;
    const seesNodes = async () => (await this.#lab.nodes(home).catch(() => [])).some(({ kind }) => kind === 'node');
    while (!this.#hasFailed && !(this.#isHomeUp && (await seesNodes()) && this.#isHomeUp))
      await this.#lab.pause(STEP_MS);
  }

  async #untilHung(job: LiveJob, isOver: () => boolean): Promise<void> {
    const intervalMs = (this.#options.pace.hangSeconds * 1000) / LOOKS_PER_HANG;
    for (let [last, looks] = ['', 0]; looks < LOOKS_PER_HANG; ) {
      await this.#lab.pause(intervalMs);
      if (isOver()) return;
      const progress = await this.#head.progress(job.plan);
      [last, looks] = [progress, progress === last ? looks + 1 : 0];
      job.isStalled = looks > 0;
    }
  }

  async #keepMoving(job: LiveJob, moves: Iterator<PlannedMove, never>, isOver: () => boolean): Promise<void> {
    while (!isOver() && !this.#isClosing) {
      const { restMs, targets } = moves.next().value;
      await this.#lab.pause(restMs);
      if (job.isStalled) continue;
      if (job.host === undefined) await this.#locate(job);
      if (this.#options.checkpointSeconds !== undefined) job.hasCheckpoint ||= await this.#head.hasCheckpoint(job.id);
      const { pid, host } = job;
      if (pid === undefined || host === undefined || isOver() || this.#isClosing || !this.#isHomeUp) continue;
      const target = targets.find((member) => member !== host && !this.#injector.isBlocked(host, member));
      if (target !== undefined) await this.#move(job, pid, target);
    }
  }

  async #locate(job: LiveJob): Promise<void> {
    const view = (await this.#head.jobs()).get(job.plan.id);
    if (view === undefined) return;
    [job.pid, job.id] = [view.pid, view.id];
    if (view.state === 'running') job.host = view.host;
  }

  async #move(job: LiveJob, pid: number, target: string): Promise<void> {
    const route = `from ${job.host} to ${target}`;
    job.beginMove(target);
    job.story.push(`${timeOfDay()} asked to move ${route}`);
    const result = await this.#head.migrate(pid, target);
    job.endMove(result);
    this.tally.moves.push(result);
    if (result.kind === 'done') [this.#done, this.#lastDoneAt] = [this.#done + 1, performance.now()];
    const how =
      result.kind === 'done'
        ? `move ${this.#done} ${route}: frozen ${Math.round(result.frozenMs)} ms of ${Math.round(result.totalMs)}`
        : `move ${route} ${result.kind}: ${result.cause}`;
    job.story.push(`${timeOfDay()} ${how}`);
    this.#options.say(`${job.plan.id}: ${how}`);
  }

  async #recordVerdict(job: LiveJob): Promise<void> {
    const { plan, id, pid, hasCheckpoint, story } = job;
    const read = await this.#head.output(plan);
    const output = read.status === undefined ? (this.#lastOutputs.get(job) ?? read) : read;
    const judgeNow = () => judge(plan, { ...output, ...job.harm, hasCheckpoint });
    // The fault that explains this end may not have been reported yet.
    if ('why' in judgeNow()) await this.#injector.attributed;
    const verdict = judgeNow();
    this.tally.verdicts.push(verdict);
    const saved = 'isResumed' in verdict ? ', resumed from a checkpoint' : hasCheckpoint ? ', with a checkpoint' : '';
    const cause = 'cause' in verdict ? ` with its ${verdict.cause}` : '';
    const why = 'why' in verdict ? ` (${plan.kind}, job ${id}, pid ${pid}): ${verdict.why}` : '';
    this.#options.say(`${plan.id}: ${verdict.fate}${cause}${saved}${why}`);
    if ('why' in verdict) {
      const { out, err, seen } = output;
      const view = [JSON.stringify((await this.#head.jobs()).get(plan.id) ?? 'not listed'), verdict.why];
      await this.#keep(plan.id, { story, view, out, err, seen }, await this.#head.archive(plan));
    }
    await this.#head.remove(plan);
    if (hasCheckpoint) await this.#head.removeCheckpoint(id);
  }

  async #injectSeries(series: SeriesName): Promise<void> {
    for (const { fault, afterMoves, delayMs } of faultsOf(series, this.#options)) {
      await this.#until(() => this.#isClosing || (this.#done >= afterMoves && this.#isHomeUp));
      if (this.#isClosing) return;
      await this.#lab.pause(delayMs);
      await (fault.kind === 'homePower' ? this.#rebootHome(fault) : this.#inject(fault));
    }
  }

  async #inject(fault: Fault, tries = 1): Promise<void> {
    const { tally } = this;
    const { stage, say } = this.#options;
    const jobs = [...this.#jobs].filter((job) => fault.member === stage.home || job.mayBeOn(fault.member));
    const isInMove = 'afterMs' in fault || jobs.some(({ target }) => target !== undefined);
    say(faultText(fault));
    for (const { story } of jobs) story.push(`${timeOfDay()} fault: ${faultText(fault)}`);
    const hasHit = await this.#injector.inject(fault);
    if (!hasHit || 'seconds' in fault) say(`${hasHit ? 'over' : 'missed'}: ${faultText(fault)}`);
    if (hasHit) {
      tally.faults[fault.kind] = (tally.faults[fault.kind] ?? 0) + 1;
      tally.faultsInMoves += isInMove ? 1 : 0;
    } else if ('afterMs' in fault && tries < CRIU_TRIES && !this.#isClosing)
      await this.#inject({ ...fault, afterMs: Math.floor(fault.afterMs / 2) }, tries + 1);
  }

  /** No copy of a job may survive its home, so new jobs wait until the members have been checked. */
  async #rebootHome(fault: Fault): Promise<void> {
    this.#isHomeUp = false;
    const reads = [...this.#jobs].map(async (job) => this.#lastOutputs.set(job, await this.#head.output(job.plan)));
    await Promise.all(reads);
    for (const job of this.#jobs) job.homeLosesPower();
    await this.#inject(fault);
    await this.#findLeftovers();
    await this.#prepareHome();
    this.#isHomeUp = true;
  }

  async #findLeftovers(): Promise<void> {
    const left = await leftOver(this.#lab, this.#options.stage);
    const found = left.filter((what) => !this.tally.leftOver.includes(what));
    this.tally.leftOver.push(...found);
    if (found.length > 0) await this.#keep(`left-after-${this.#done}-moves`, { left: found });
  }

  async #keep(...evidence: Parameters<Evidence['keep']>): Promise<void> {
    this.tally.evidence.push(await this.#evidence.keep(...evidence));
  }

  async #until(condition: () => boolean): Promise<void> {
    while (!this.#hasFailed && !condition()) await this.#lab.pause(STEP_MS);
  }
}

/** The time in UTC, as in the agents' logs. */
function timeOfDay(): string {
  return new Date().toISOString().slice(11, 23);
}
