// Brings a job home when its guard holds it before code that its host's CPU cannot run. See docs/cpus.md.
import { messageOf, PlumpError } from '../../../base/errors.ts';
import { currentRef, type Job } from '../../../job/core/job.ts';
import { cpuKind, findingText } from '../../../model/cpu-rules.ts';
import type { GuestView, Hold } from '../../../model/guest.ts';
import type { Uses } from '../home-parts.ts';
import type { JobHook } from '../hooks.ts';
import type { Mover } from './mover.ts';

type Deps = Uses<'self' | 'event' | 'host' | 'members' | 'liveness'>;

/** Some obstacles, such as a directory that is being read, can be gone a moment later. */
const MAX_REFUSALS = 3;

/** Each report of a hold starts one attempt, so the host's polls also provide the retries. */
export class Rescue implements JobHook {
  readonly #home: Deps;
  readonly #mover: Mover;
  readonly #busy = new WeakSet<Job>();
  readonly #refusals = new WeakMap<Job, number>();

  constructor(home: Deps, mover: Mover) {
    this.#home = home;
    this.#mover = mover;
  }

  reported(job: Job, { hold }: GuestView): void {
    if (hold === undefined || job.host === this.#home.self || this.#busy.has(job)) return;
    this.#busy.add(job);
    void this.#bringHome(job, hold).finally(() => this.#busy.delete(job));
  }

  async #bringHome(job: Job, hold: Hold): Promise<void> {
    const { self, host, event } = this.#home;
    const [source, ref] = [job.host, currentRef(self, job)];
    this.#bar(job, hold);
    try {
      await this.#mover.moveAfter(job, () => (job.host === source ? { member: self } : undefined));
    } catch (error) {
      const refusals = (this.#refusals.get(job) ?? 0) + (isTemporary(error) ? 0 : 1);
      this.#refusals.set(job, refusals);
      if (refusals < MAX_REFUSALS && job.pinned.length === 0) return;
      const { pid } = job.deputy;
      event('job.stays', `job ${pid} cannot come home to run what its host lacks: ${messageOf(error)}`, { pid });
      // If this call fails, the next report shows the hold again.
      await host(source)
        .dropHold(ref)
        .catch(() => {});
    }
    this.#refusals.delete(job);
  }

  #bar(job: Job, { reason, file }: Hold): void {
    const { members, liveness, event } = this.#home;
    const member = members().find(({ overlay }) => overlay === job.host);
    const kind = member && cpuKind(member);
    if (kind === undefined || job.barredCpus?.some((bar) => bar.kind === kind) === true) return;
    const cause =
      reason === 'instruction'
        ? `${file || 'its program'} has met an illegal instruction`
        : findingText({ trait: reason, file });
    job.barredCpus = [...(job.barredCpus ?? []), { kind, cause }];
    const [pid, name] = [job.deputy.pid, liveness.name(job.host)];
    event('job.held', `job ${pid} cannot go on with the CPU of ${name}: ${cause}`, { pid, host: name, file });
  }
}

/** The job waits for as long as home has no room, or one of the two members is busy or silent. */
function isTemporary(error: unknown): boolean {
  if (!(error instanceof PlumpError)) return false;
  return (
    error.code === 'PLUMP_BUSY' ||
    error.code === 'PLUMP_UNREACHABLE' ||
    /not enough memory(:| on (?!its own))/.test(error.message)
  );
}
