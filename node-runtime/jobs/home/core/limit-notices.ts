// Tells a job's user about the hosts that could not enforce its `--mem` or `--cpu`.
import type { Job } from '../../job/core/job.ts';
import type { GuestView, LimitController } from '../../../common/model/job/guest.ts';
import type { HomeDeps } from './home-deps.ts';
import type { JobHook } from './hooks.ts';
import type { HostLiveness } from './hosts/host-liveness.ts';

const OPTIONS: Readonly<Record<LimitController, string>> = { memory: '--mem', cpu: '--cpu' };

type Deps = Pick<HomeDeps, 'event'> & { readonly liveness: HostLiveness };

/** A deputy listens only when its job starts and when it ends, so a host to which the job migrates is named at the end. */
export class LimitNotices implements JobHook {
  readonly #home: Deps;
  /** Each job's notices, and whether they were printed. A job keeps its deputy when it gets a new record for a retry. */
  readonly #notices = new WeakMap<Job['deputy'], Map<string, boolean>>();

  constructor(home: Deps) {
    this.#home = home;
  }

  reported(job: Job, { unenforced = [] }: Pick<GuestView, 'unenforced'>): void {
    for (const controller of unenforced) {
      const host = this.#home.liveness.name(job.host);
      const text = `${OPTIONS[controller]} is not enforced on ${host}, which lacks the cgroup v2 ${controller} controller`;
      const notices = this.#notices.get(job.deputy) ?? new Map<string, boolean>();
      if (notices.has(text)) continue;
      this.#notices.set(job.deputy, notices.set(text, false));
      this.#home.event('job.trouble', `job ${job.deputy.pid}: ${text}`, { pid: job.deputy.pid });
    }
  }

  exited(job: Job): string | undefined {
    return this.take(job).join('; ') || undefined;
  }

  /** Returns the notices that the job's deputy has not got yet. */
  take({ deputy }: Job): string[] {
    const notices = this.#notices.get(deputy);
    const texts = [...(notices ?? [])].flatMap(([text, isPrinted]) => (isPrinted ? [] : [text]));
    for (const text of texts) notices?.set(text, true);
    return texts;
  }
}
