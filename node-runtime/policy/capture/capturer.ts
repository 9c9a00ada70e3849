// Turns ordinary processes into jobs: checks that a process can be captured, starts its job, and migrates that.
import { type Clock, sleep } from '../../common/base/clock.ts';
import { PlumpError } from '../../common/base/errors.ts';
import type { Destination } from '../../jobs/home/core/migration/mover.ts';
import {
  bestCandidates,
  type Candidate,
  criuObstacles,
  type Need,
  placementObstacles,
} from '../../jobs/home/core/start/placement.ts';
import { type RunDeps, runProgram } from '../../jobs/home/run-program.ts';
import { decodeDeputyRequest } from '../../jobs/home/wire/decode.ts';
import type { Job } from '../../jobs/job/core/job.ts';
import { availableBytes } from '../../system/linux/memory-state.ts';
import { is32Bit } from '../../common/model/cpu/architecture.ts';
import type { ChosenMounts } from '../../common/model/job/guest-ops.ts';
import type { MoveReport, WhyView } from '../../common/model/job/job.ts';
import { FROZEN_KINDS } from '../../common/model/obstacles/capture-kinds.ts';
import { obstacle, type Obstacle, textsOf } from '../../common/model/obstacles/obstacle.ts';
import { noTarget, obstaclesOf, Refusal, whyView, withContext } from '../../common/model/obstacles/refusal.ts';
import type { Copies } from './copies.ts';
import { requestRecords } from './core/job-request.ts';
import { highestLimits, privateBytesOf } from './core/process.ts';
import { type Capturable, type Inspection, inspect, type OwnedProcess, stillThere, usedFiles } from './inspect.ts';
import type { ProcessLocks } from './process-locks.ts';
import { hasEnded } from '../../jobs/job/core/job-state.ts';

export interface CapturerDeps {
  /** What a start needs, as it is now. */
  run(): RunDeps;
  readonly copies: Pick<Copies, 'expected'>;
  readonly locks: ProcessLocks;
  /** Every member that answers, with its current load. */
  places(): Promise<readonly Candidate[]>;
  /** Receives the result of each full inspection. */
  inspected(process: OwnedProcess, reasons: readonly string[]): void;
  readonly clock: Clock;
}

/** A process that changes between its inspection and its freeze is inspected again this often. */
const MAX_ATTEMPTS = 3;
const RETRY_DELAY_MS = 100;
const MAX_REMEMBERED = 64;

export class Capturer {
  readonly #deps: CapturerDeps;
  readonly #inProgress = new Set<number>();
  /** The latest refusals for state that only a frozen process shows. */
  readonly #frozenRefusals = new Map<string, readonly Obstacle[]>();

  constructor(deps: CapturerDeps) {
    this.#deps = deps;
  }

  /** The reasons that can be seen in the process itself, which is cheap. */
  async quickReasons(process: OwnedProcess): Promise<readonly string[]> {
    const found = await this.#inspect(process, true);
    return 'reasons' in found ? textsOf(found.reasons) : [];
  }

  async why(process: OwnedProcess): Promise<WhyView> {
    const [found, places] = await Promise.all([this.#inspect(process), this.#deps.places()]);
    const obstacles = obstaclesFor(found, places);
    const members = places
      .filter(({ self }) => !self)
      .map((place) => ({ name: place.name, obstacles: obstacles(place) }));
    const own = [...('reasons' in found ? found.reasons : []), ...immobility(places)];
    const shown = own.length > 0 ? own : (this.#frozenRefusals.get(keyOf(process)) ?? []);
    return { ...whyView(shown, members), ...('doubt' in found && { notAutomatic: found.doubt.text }) };
  }

  /**
   * Turns the process into a job that runs at home.
   * @param check may still refuse a process that could be captured
   * @throws PlumpError PLUMP_REFUSED with the reasons if it cannot be captured. It then runs on as before.
   */
  async capture(process: OwnedProcess, check?: (found: Capturable) => Promise<void>): Promise<Job> {
    const { pid } = process;
    if (this.#inProgress.has(pid)) throw new PlumpError('PLUMP_BUSY', `process ${pid} is already being captured`);
    this.#inProgress.add(pid);
    try {
      for (let attempt = 1; ; attempt++) {
        const found = await this.#inspect(process);
        if ('reasons' in found) throw new Refusal(found.reasons);
        await check?.(found);
        try {
          return await this.#start(found);
        } catch (error) {
          this.#remember(process, error);
          if (!(error instanceof PlumpError && error.code === 'PLUMP_BUSY') || attempt === MAX_ATTEMPTS) throw error;
          await sleep(this.#deps.clock, RETRY_DELAY_MS);
        }
      }
    } finally {
      this.#inProgress.delete(pid);
      this.#deps.copies.expected.delete(pid);
    }
  }

  /**
   * Captures the process only if one of the targets can take it, and says where it should go.
   * @param targets overlay addresses in order of preference
   */
  async captureFor(
    process: OwnedProcess,
    targets: 'best' | readonly string[],
    isAutomatic = false,
  ): Promise<[Job, Destination]> {
    let to: Destination = 'best';
    const job = await this.capture(process, async (found) => {
      if (isAutomatic && found.doubt !== undefined) throw new Refusal([found.doubt]);
      to = chooseDestination(found, await this.#deps.places(), targets);
    });
    return [job, to];
  }

  /** Captures and migrates the process for `plumpos migrate`. */
  async migrate(process: OwnedProcess, targets: 'best' | readonly string[]): Promise<MoveReport> {
    const { clock, run } = this.#deps;
    const startedAt = clock.now();
    const [job, to] = await this.captureFor(process, targets);
    const ms = clock.now() - startedAt;
    try {
      const report = await run().home.move(job, to);
      return { ...report, totalMs: report.totalMs + ms, steps: [{ name: 'capture', ms }, ...report.steps] };
    } catch (cause) {
      throw withContext(`process ${process.pid} has become a job, but did not migrate`, cause);
    }
  }

  #remember(process: OwnedProcess, error: unknown): void {
    const frozen = obstaclesOf(error).filter(({ kind }) => kind in FROZEN_KINDS);
    if (frozen.length === 0) return;
    this.#frozenRefusals.set(keyOf(process), frozen);
    for (const key of [...this.#frozenRefusals.keys()].slice(0, -MAX_REMEMBERED)) this.#frozenRefusals.delete(key);
  }

  async #inspect(process: OwnedProcess, isQuick = false): Promise<Inspection> {
    const { run, locks, inspected } = this.#deps;
    // Both the inspection and the copy use amd64's system call numbers and registers.
    if (run().members.some((member) => member.self && is32Bit(member))) return { reasons: [obstacle('32-bit-home')] };
    const mounts = await run().kernel.homeMounts();
    const found = await inspect(process, { ...mounts, isQuick });
    const closed = 'reasons' in found || isQuick ? [] : await this.#closedFiles(found, mounts);
    const own = 'reasons' in found ? found.reasons : [...closed, ...memoryShortage(found)];
    if (!isQuick) inspected(process, textsOf(own));
    const descendants = 'tree' in found ? found.tree : [];
    const holder = locks.holderFor(stillThere(process)) ?? descendants.find((one) => locks.has(one));
    const isOwnLock = holder?.pid === process.pid;
    const lock =
      holder === undefined || isQuick
        ? []
        : [isOwnLock ? obstacle('locked') : obstacle('locked-relative', { pid: holder.pid })];
    return lock.length + own.length > 0 ? { reasons: [...lock, ...own] } : found;
  }

  /** A captured process uses the file server even at home, so the default rules apply to it at once. */
  async #closedFiles({ tree }: Capturable, mounts: ChosenMounts): Promise<Obstacle[]> {
    const { files } = this.#deps.run();
    const user = await files.withDefaults(tree[0].user, { umask: tree[0].umask, env: [] }, mounts);
    const refused = await files.refusedAmong(user, usedFiles(tree));
    return [...new Set(refused.map(({ path }) => path))].map((path) => obstacle('closed-file', { path }));
  }

  /** Starts a job as the process's deputy would. Home calls back to copy the process into it (jobs/home/core/capture.ts). */
  async #start({ tree, plan, terminal, commands }: Capturable): Promise<Job> {
    const [first] = tree;
    const records = requestRecords(first, plan.forwarded, terminal);
    const request = decodeDeputyRequest(Buffer.from(`${records.join('\0')}\0`, 'latin1'));
    if (!('run' in request)) throw new PlumpError('PLUMP_PROTOCOL', 'the request for a capture is no run request');
    const { pid, start, user, cwd } = first;
    const full = new AbortController();
    const limit = new Refusal([obstacle('home-full')]);
    this.#deps.copies.expected.set(pid, plan.forwarded);
    const capture = {
      limits: highestLimits(tree),
      mayLockDirectory: commands?.mayLockDirectory === true,
    };
    const answer = await runProgram(
      { ...this.#deps.run(), capture },
      { pid, start, user, cwd },
      { ...request.run, namedPorts: commands?.namedPorts ?? [] },
      full.signal,
      (kind) => kind === 'queued' && queueMicrotask(() => full.abort(limit)),
    );
    if ('job' in answer && !hasEnded(answer.job)) return answer.job;
    // Either the job has ended at once, or that of an earlier attempt is still being removed.
    throw new PlumpError('PLUMP_BUSY', `cannot capture process ${pid}: its job has ended`);
  }
}

/** The original keeps its memory until the commit point. */
function memoryShortage(found: Capturable): Obstacle[] {
  const wanted = Math.round(memoryOf(found) / 2 ** 20);
  const free = Math.round(availableBytes() / 2 ** 20);
  return wanted < free ? [] : [obstacle('home-memory', { wanted, free })];
}

function memoryOf({ tree, plan }: Capturable): number {
  return plan.files.reduce((sum, { bytes, directory }) => sum + (directory ? 0 : bytes), privateBytesOf(tree));
}

function immobility(places: readonly Candidate[]): Obstacle[] {
  return criuObstacles(places.find(({ self }) => self));
}

/** A process may use every feature of this member's CPU. The target needs memory for it and for its images. */
function needOf(found: Inspection, places: readonly Candidate[]): Need {
  const here = places.find(({ self }) => self);
  if (here === undefined) throw new PlumpError('PLUMP_BUSY', 'this member does not know its own state yet');
  const memoryBytes = 'tree' in found ? 2 * memoryOf(found) : 0;
  return {
    memoryBytes,
    cpuFlags: here.cpuFlags,
    xsave: here.xsave,
    adapts: { home: here, code: [], barred: [] },
    moves: true,
  };
}

function obstaclesFor(found: Inspection, places: readonly Candidate[]): (place: Candidate) => Obstacle[] {
  const need = needOf(found, places);
  return (place) => placementObstacles(place, need);
}

/** @throws PlumpError PLUMP_REFUSED if none of the targets can take the process */
function chooseDestination(
  found: Capturable,
  places: readonly Candidate[],
  targets: 'best' | readonly string[],
): Destination {
  if (immobility(places).length > 0) throw new Refusal(immobility(places));
  const others = places.filter(({ self }) => !self);
  const obstacles = obstaclesFor(found, places);
  if (targets === 'best') {
    if (bestCandidates(others, needOf(found, places), () => 0).length > 0) return 'best';
    throw noTarget(others.flatMap(obstacles));
  }
  const named = targets.flatMap((target) => others.filter(({ overlay }) => overlay === target));
  const chosen = named.find((place) => obstacles(place).length === 0);
  if (chosen !== undefined) return { member: chosen.overlay };
  throw new Refusal(named.length === 0 ? [obstacle('silent', { node: 'the target' })] : named.flatMap(obstacles));
}

function keyOf({ pid, start }: OwnedProcess): string {
  return `${pid} ${start}`;
}
