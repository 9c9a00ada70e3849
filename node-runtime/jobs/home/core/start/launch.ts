// Takes a job that has left the queue to the running state, and cleans up if that fails.
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { mayPass } from '../../../../common/model/member/no-member.ts';
import type { Job } from '../../../job/core/job.ts';
import { hasEnded } from '../../../job/core/job-state.ts';
import { FairSemaphore } from './fair-semaphore.ts';
import type { CpuSlot } from '../home-deps.ts';
import type { Uses } from '../home-parts.ts';
import { firstAnswer, type StartAnswer } from '../hooks.ts';
import { connectOnce, publishPorts } from '../job-links.ts';
import { type StartDeps, startJob } from './start.ts';
import { byBalancer, bySlot, type OfferDeps } from './start-offers.ts';

/** More concurrent starts would only compete for the same disks and CPUs. */
const MAX_CONCURRENT_STARTS = 16;
/** A start that waits for an unreachable host can last for days, so it lets the next one begin after this time. */
const MAX_TURN_MS = 60_000;
const NOEXEC_STATUS = 126;
const NOTFOUND_STATUS = 127;
const ENOENT = 2;
const ENOTDIR = 20;

type Deps = StartDeps & OfferDeps & Uses<'relay' | 'table' | 'hooks' | 'ending'>;

/** What a new job brings from the queue. */
export interface Admission {
  readonly slot?: CpuSlot | undefined;
  /** Aborts when the deputy disconnects. */
  readonly withdrawn?: AbortSignal;
}

export class Launcher {
  readonly #home: Deps;
  readonly #starting = new FairSemaphore(
    () => MAX_CONCURRENT_STARTS,
    () => Number.POSITIVE_INFINITY,
  );
  readonly #launches = new Map<string, Promise<StartAnswer>>();

  constructor(home: Deps) {
    this.#home = home;
  }

  /** Starts the job, or ends it and leaves nothing behind. */
  launch(job: Job, admission: Admission = {}): Promise<StartAnswer> {
    const special = firstAnswer(this.#home.hooks, (hook) => hook.launch?.(job));
    if (special !== undefined) admission.slot?.release();
    const launching = (special ?? this.#launchNew(job, admission)).finally(() => {
      if (this.#launches.get(job.id) === launching) this.#launches.delete(job.id);
    });
    this.#launches.set(job.id, launching);
    return launching;
  }

  /** The answer for a deputy that repeats its request. */
  async answerFor(job: Job): Promise<StartAnswer> {
    return (await this.#launches.get(job.id)) ?? { job };
  }

  async #launchNew(job: Job, { slot, withdrawn }: Admission): Promise<StartAnswer> {
    const home = this.#home;
    const user = String(job.spec.user.uid);
    using inSlot = bySlot(home, slot);
    await this.#starting.enter(home.stop, () => {}, user);
    using turn = new DisposableStack();
    turn.defer(() => this.#starting.leave(user));
    turn.use(home.clock.after(MAX_TURN_MS, () => turn.dispose()));
    const withdraw = () => {
      job.isDeputyGone = true;
      void home.ending.end(job, { status: undefined, text: '' }).catch(() => {});
    };
    withdrawn?.addEventListener('abort', withdraw, { once: true });
    try {
      if (withdrawn?.aborted === true) {
        withdraw();
        throw new PlumpError('PLUMP_STOPPED', 'the caller disconnected before the job started');
      }
      // The ports come first, so that a program whose port is in use never runs.
      await publishPorts(home, job);
      const startProgram = () => startJob(home, job, [inSlot, byBalancer(home)]);
      const started = await (firstAnswer(home.hooks, (hook) => hook.start?.(job, startProgram)) ?? startProgram());
      if (started?.exec !== undefined) {
        await home.ending.end(job, { status: execStatus(started.exec), text: '' });
        return { exec: started };
      }
      await home.life.run(job);
      await connectOnce(home, job);
      return { job };
    } catch (error) {
      // A job with `--retries` that was lost during its start goes on under a new record.
      const next = home.table.get(job.id);
      if (next !== undefined && next !== job && !hasEnded(next)) return { job: next };
      await home.ending.fail(job, messageOf(error));
      // A job that has a host may have run, so its parent must not submit it again unasked.
      throw job.generation > 0 && mayPass(error)
        ? new PlumpError('PLUMP_REFUSED', messageOf(error), { cause: error })
        : error;
    } finally {
      withdrawn?.removeEventListener('abort', withdraw);
    }
  }
}

/** The status that a shell reports for an exec that failed with this errno. */
export function execStatus(errno: number): number {
  return errno === ENOENT || errno === ENOTDIR ? NOTFOUND_STATUS : NOEXEC_STATUS;
}
