// Tells a broken host from bad inputs by the results of one batch. See "Failing hosts" in docs/internals/sweeps.md.
import { type BackoffPolicy, nextBackoffMs } from '../../../../common/base/backoff.ts';

/** This many failures in a row make a host suspect, and as many successes elsewhere are evidence against it. */
const MIN_JOBS = 3;
/** The pause between two jobs on a suspect host. Each may be one more that fails. */
const TRIAL_BACKOFF: BackoffPolicy = { initialMs: 30_000, maxMs: 1_800_000 };

export interface HostResult {
  readonly host: string;
  readonly hasFailed: boolean;
  /** The position of the job among the starts of its home. */
  readonly order: number;
  /** The hosts of its earlier tries. */
  readonly failedOn: readonly string[];
}

/** The failures on a host since its last success. */
interface Streak {
  readonly firstOrder: number;
  failures: number;
  /** The later jobs that have succeeded elsewhere, and those among them that had failed on this host. */
  laterSuccesses: number;
  curedJobs: number;
  pauseMs: number | undefined;
  nextTrialAt: number;
  isBroken: boolean;
}

interface Score {
  hasSucceeded: boolean;
  hasFailedLast: boolean;
  streak: Streak | undefined;
}

/** Hosts go by their names, which outlast a reboot. Times are on the monotonic clock. */
export class HostScores {
  readonly #scores = new Map<string, Score>();

  /** A job that goes to a suspect host is its trial, so the next one has to wait. */
  placed(host: string, now: number): void {
    const { streak } = this.#of(host);
    if (isSuspect(streak) && now >= streak.nextTrialAt) pause(streak, now);
  }

  /** Returns the hosts that this result shows to be broken. */
  add(result: HostResult, now: number): string[] {
    const before = this.#broken();
    if (result.hasFailed) this.#addFailure(result, now);
    else this.#addSuccess(result, now);
    this.#of(result.host).hasFailedLast = result.hasFailed;
    return this.#broken().filter((host) => !before.includes(host));
  }

  /** Whether jobs fail on the host while another one does better. */
  isFailing(host: string): boolean {
    const streak = this.#scores.get(host)?.streak;
    if (!isSuspect(streak)) return false;
    return this.#scores.values().some((other) => (streak.isBroken ? !isSuspect(other.streak) : !other.hasFailedLast));
  }

  /** Whether first tries avoid the host: it is failing, the program is not the likelier cause, and no trial is due. */
  isSetAside(host: string, now: number): boolean {
    const streak = this.#scores.get(host)?.streak;
    if (streak === undefined || now >= streak.nextTrialAt) return false;
    return this.isFailing(host) && (streak.isBroken || !this.#blamesProgram());
  }

  /** A host without a result proves nothing, and a broken program is likelier than a majority of broken PCs. */
  #blamesProgram(): boolean {
    const scores = [...this.#scores.values()];
    const suspects = scores.filter(({ streak }) => isSuspect(streak));
    const better = scores.filter(({ hasFailedLast }) => !hasFailedLast);
    return suspects.length > better.length && !better.some(({ hasSucceeded }) => hasSucceeded);
  }

  #addSuccess({ host, order, failedOn }: HostResult, now: number): void {
    Object.assign(this.#of(host), { hasSucceeded: true, streak: undefined });
    for (const [name, { streak }] of this.#scores) {
      if (streak === undefined || streak.isBroken || order < streak.firstOrder) continue;
      if (failedOn.includes(name)) streak.curedJobs++;
      if (!isSuspect(streak)) continue;
      streak.isBroken = streak.curedJobs >= MIN_JOBS;
      // A run of bad inputs would be over by now, so one more job decides.
      if (++streak.laterSuccesses === MIN_JOBS && !streak.isBroken) streak.nextTrialAt = now;
    }
  }

  #addFailure({ host, order, failedOn }: HostResult, now: number): void {
    const score = this.#of(host);
    // Jobs now fail on a host that has worked too, which points to their inputs.
    if (score.hasSucceeded && !isSuspect(score.streak))
      for (const other of this.#scores.values())
        if (other !== score && other.streak?.isBroken === false && order > other.streak.firstOrder)
          other.streak = undefined;
    if (failedOn.length > 0) return;
    const counts = { failures: 0, laterSuccesses: 0, curedJobs: 0 };
    const streak = (score.streak ??= {
      ...counts,
      firstOrder: order,
      pauseMs: undefined,
      nextTrialAt: 0,
      isBroken: false,
    });
    if (++streak.failures === MIN_JOBS) pause(streak, now);
    streak.isBroken ||= streak.laterSuccesses >= MIN_JOBS;
  }

  #broken(): string[] {
    return [...this.#scores].flatMap(([host, { streak }]) => (streak?.isBroken === true ? [host] : []));
  }

  #of(host: string): Score {
    const score = this.#scores.get(host) ?? { hasSucceeded: false, hasFailedLast: false, streak: undefined };
    this.#scores.set(host, score);
    return score;
  }
}

function isSuspect(streak: Streak | undefined): streak is Streak {
  return streak !== undefined && streak.failures >= MIN_JOBS;
}

function pause(streak: Streak, now: number): void {
  streak.pauseMs = nextBackoffMs(TRIAL_BACKOFF, streak.pauseMs);
  streak.nextTrialAt = now + streak.pauseMs;
}
