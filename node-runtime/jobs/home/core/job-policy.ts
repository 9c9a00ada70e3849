// Changes the lock, mask and balancer hints of a running job.
import { sleep } from '../../../common/base/clock.ts';
import { PlumpError } from '../../../common/base/errors.ts';
import type { JobHint } from '../../../common/model/job/job.ts';
import type { JobMask } from '../../../common/model/job/job-mask.ts';
import type { NodeView } from '../../../common/model/member/member.ts';
import { isLock, obstacle, type Obstacle } from '../../../common/model/obstacles/obstacle.ts';
import type { Uses } from './home-parts.ts';
import { currentRef, type Job } from '../../job/core/job.ts';
import { checkMask } from './job-mask.ts';
import { traitsOf } from './job-traits.ts';
import { hasEnded, isSettled } from '../../job/core/job-state.ts';

type Deps = Uses<'self' | 'clock' | 'stop' | 'host' | 'members' | 'table'>;

export interface JobPolicyChange {
  /** A locked job stays on its current host. */
  readonly locked?: boolean;
  /** A reason why the job can never migrate again. */
  readonly pin?: Obstacle;
  readonly mask?: JobMask;
  readonly hints?: readonly JobHint[];
}

const RETRY_DELAY_MS = 1000;

/** Stores a change at home, which approves every migration, and forwards it to the balancer of the job's host. */
export class JobPolicyUpdater {
  readonly #home: Deps;
  /** Jobs whose hosts have not yet received the latest change. */
  readonly #changed = new Set<Job>();
  readonly #notifying = new Set<Job>();

  constructor(home: Deps) {
    this.#home = home;
  }

  /**
   * Resolves when the change is in the journal. The host is informed in the background.
   * @throws PlumpError PLUMP_REFUSED if the job cannot be unlocked, PLUMP_USAGE if the mask allows no member
   */
  async steer(job: Job, { locked, pin, mask, hints }: JobPolicyChange): Promise<void> {
    if (mask !== undefined) checkMask(mask, this.#requestedMembers(job));
    const pinned = locked === undefined ? job.pinned : pinnedWith(job, locked);
    job.pinned = pin === undefined ? pinned : [...pinned, pin];
    job.options = {
      ...job.options,
      ...(mask === undefined ? {} : { mask }),
      ...(hints === undefined ? {} : { hints }),
    };
    await this.#home.table.save(job);
    this.#changed.add(job);
    void this.#notifyHost(job).catch(() => {});
  }

  #requestedMembers({ options: { where } }: Job): readonly NodeView[] {
    const all = this.#home.members();
    return typeof where === 'object' ? all.filter(({ overlay }) => where.includes(overlay)) : all;
  }

  /** Retries until the host has the change. A delay is harmless, because the host asks home before any migration. */
  async #notifyHost(job: Job): Promise<void> {
    if (this.#notifying.has(job)) return;
    const { host, self, clock, stop } = this.#home;
    this.#notifying.add(job);
    try {
      for (; this.#changed.has(job) && !hasEnded(job); await sleep(clock, RETRY_DELAY_MS, stop)) {
        if (!isSettled(job)) continue;
        this.#changed.delete(job);
        await host(job.host)
          .steer(currentRef(self, job), traitsOf(clock, job))
          .catch((error: unknown) => {
            // PLUMP_PROTOCOL means that the host is too old to know this request, so a retry cannot succeed.
            if (error instanceof PlumpError && error.code !== 'PLUMP_PROTOCOL') this.#changed.add(job);
          });
      }
    } finally {
      this.#notifying.delete(job);
      this.#changed.delete(job);
    }
  }
}

function pinnedWith({ pinned, spec }: Job, locked: boolean): readonly Obstacle[] {
  const others = pinned.filter((pin) => !isLock(pin));
  if (locked) return [...others, obstacle('locked')];
  if (spec.stays && pinned.some(isLock))
    throw new PlumpError(
      'PLUMP_REFUSED',
      'cannot unlock a job that was started to stay at home (nomig, runhome, --home --nomig)',
    );
  return others;
}
