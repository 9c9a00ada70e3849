// Brings a job home when its guard holds it before code that its host's CPU cannot run. See docs/internals/cpus.md.
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { currentRef, type Job } from '../../../job/core/job.ts';
import { cpuKind, findingText } from '../../../../common/model/cpu/cpu-rules.ts';
import { criuTrouble } from '../../../../common/model/member/criu-trouble.ts';
import type { GuestView, Hold } from '../../../../common/model/job/guest.ts';
import { obstaclesOf } from '../../../../common/model/obstacles/refusal.ts';
import { rowOf } from '../../../../common/model/obstacles/obstacle.ts';
import type { Uses } from '../home-parts.ts';
import type { JobHook } from '../hooks.ts';
import { SIGILL_STATUS, sigillAdvice } from '../job-cpu.ts';
import type { Mover } from './mover.ts';

type Deps = Uses<'self' | 'clock' | 'event' | 'host' | 'members' | 'liveness' | 'ending'>;

/** Some obstacles, such as a directory that is being read, can be gone a moment later. */
const MAX_REFUSALS = 3;
/** A job that cannot go on otherwise is tried until its other threads have been idle for this long, or until the limit. */
const PATIENCE = { idleMs: 60_000, totalMs: 3_600_000, intervalMs: 5000 } as const;
/** Less CPU time than this between two attempts is only polling. */
const BUSY_SHARE = 0.05;
/** The deputy reads lines of up to 1024 bytes. */
const MAX_CAUSE_LENGTH = 400;

/** The refusals since the job was held. */
interface Refusals {
  readonly count: number;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
  readonly busyAtMs: number;
  readonly cpuMs: number;
}

/** Each report of a hold starts one attempt, so the host's polls also provide the retries. */
export class Rescue implements JobHook {
  readonly #home: Deps;
  readonly #mover: Mover;
  readonly #busy = new WeakSet<Job>();
  readonly #refusals = new WeakMap<Job, Refusals>();

  constructor(home: Deps, mover: Mover) {
    this.#home = home;
    this.#mover = mover;
  }

  reported(job: Job, { hold, cpuMs }: GuestView): void {
    if (hold === undefined || job.host === this.#home.self || this.#busy.has(job)) return;
    const { count = 0, lastAtMs = 0 } = this.#refusals.get(job) ?? {};
    if (count >= MAX_REFUSALS && this.#home.clock.now() < lastAtMs + PATIENCE.intervalMs) return;
    this.#busy.add(job);
    this.#bar(job, hold);
    void (
      hold.urgency === 'fatal' ? this.#fail(job, hold, 'it cannot continue there') : this.#bringHome(job, hold, cpuMs)
    )
      .catch((error: unknown) => this.#home.event('job.trouble', messageOf(error)))
      .finally(() => this.#busy.delete(job));
  }

  async #bringHome(job: Job, hold: Hold, cpuMs: number): Promise<void> {
    const { self, host, event } = this.#home;
    const [source, ref] = [job.host, currentRef(self, job)];
    try {
      await this.#mover.moveAfter(job, () => (job.host === source ? { member: self } : undefined));
    } catch (error) {
      if (this.#canEverMove(job) && (isTemporary(error) || this.#hasHope(job, hold, cpuMs))) return;
      if (hold.urgency === 'needed') return await this.#fail(job, hold, messageOf(error));
      const { pid } = job.deputy;
      event('job.stays', `job ${pid} cannot come home to run what its host lacks: ${messageOf(error)}`, { pid });
      // If this call fails, the next report shows the hold again.
      await host(source)
        .dropHold(ref)
        .catch(() => {});
    }
    this.#refusals.delete(job);
  }

  #canEverMove({ pinned, host }: Job): boolean {
    const ends = this.#home.members().filter(({ overlay, self }) => self || overlay === host);
    return pinned.length === 0 && ends.every((member) => criuTrouble(member) === undefined);
  }

  /** Counts a refusal. */
  #hasHope(job: Job, { urgency }: Hold, cpuMs: number): boolean {
    const now = this.#home.clock.now();
    const before = this.#refusals.get(job) ?? { count: 0, firstAtMs: now, lastAtMs: now, busyAtMs: now, cpuMs };
    const busyAtMs = cpuMs - before.cpuMs > BUSY_SHARE * (now - before.lastAtMs) ? now : before.busyAtMs;
    this.#refusals.set(job, { ...before, count: before.count + 1, lastAtMs: now, busyAtMs, cpuMs });
    if (urgency === 'optional') return before.count + 1 < MAX_REFUSALS;
    return now < busyAtMs + PATIENCE.idleMs && now < before.firstAtMs + PATIENCE.totalMs;
  }

  /** Ends all processes, because a script would ignore the death of one, and could end with 0. */
  #fail(job: Job, hold: Hold, obstacle: string): Promise<void> {
    const { ending, members, liveness } = this.#home;
    const cause = `${causeOf(hold)}, and the job cannot come home (${obstacle})`.slice(0, MAX_CAUSE_LENGTH);
    const advice =
      hold.reason === 'container'
        ? `run it with --not ${liveness.name(job.host)}`
        : sigillAdvice(job, SIGILL_STATUS, members());
    return ending.end(job, { status: SIGILL_STATUS, text: advice === undefined ? cause : `${cause}: ${advice}` });
  }

  #bar(job: Job, hold: Hold): void {
    const { members, liveness, event } = this.#home;
    const member = members().find(({ overlay }) => overlay === job.host);
    const kind = member && cpuKind(member);
    if (kind === undefined || job.barredCpus?.some((bar) => bar.kind === kind) === true) return;
    const [cause, { file }] = [causeOf(hold), hold];
    job.barredCpus = [...(job.barredCpus ?? []), { kind, cause }];
    const [pid, name] = [job.deputy.pid, liveness.name(job.host)];
    event('job.held', `job ${pid} cannot go on with the CPU of ${name}: ${cause}`, { pid, host: name, file });
  }
}

function causeOf({ reason, file }: Hold): string {
  if (reason === 'instruction') return `${file || 'its program'} has met an illegal instruction`;
  if (reason === 'container') return 'it starts a container, whose programs could miscount without LZCNT or TZCNT';
  return findingText({ trait: reason, file });
}

/** The job waits for as long as one of the two members is busy or silent, or every obstacle is sure to pass. */
function isTemporary(error: unknown): boolean {
  if (error instanceof PlumpError && (error.code === 'PLUMP_BUSY' || error.code === 'PLUMP_UNREACHABLE')) return true;
  const obstacles = obstaclesOf(error);
  return obstacles.length > 0 && obstacles.every((one) => rowOf(one).passes === 'surely');
}
