// Delivers signals to jobs, and queues them while a job starts or migrates.
import { sleep } from '../../base/clock.ts';
import { PlumpError } from '../../base/errors.ts';
import { endJob } from './end.ts';
import type { HomeContext } from './home-context.ts';
import { currentRef, type HeldSignal, isSettled, type Job } from '../../job/core/job.ts';

const SIGKILL = 9;
const RETRY_DELAY_MS = 1000;

/**
 * A migrating job has two stopped copies, of which only one will continue. Signals are therefore queued in the journal
 * and delivered to that copy afterwards. SIGKILL does not wait: it ends the job and all of its copies.
 */
export class Signals {
  readonly #home: HomeContext;
  /** The callers of {@link send} that are still waiting, by the signal's token. */
  readonly #senders = new Map<string, PromiseWithResolvers<void>>();
  readonly #giving = new WeakSet<Job>();

  constructor(home: HomeContext) {
    this.#home = home;
  }

  /**
   * Resolves when the signal is delivered, or is queued for delivery after a start or migration.
   * @throws PlumpError if the job's host is unreachable or refuses
   */
  async send(job: Job, signal: number): Promise<void> {
    if (signal === SIGKILL && isMoved(job)) return this.#kill(job);
    const one = { signal, token: this.#home.newToken() };
    const sender = Promise.withResolvers<void>();
    this.#senders.set(one.token, sender);
    job.signals = [...job.signals, one];
    await this.#home.table.note(job);
    this.give(job);
    await sender.promise.finally(() => this.#senders.delete(one.token));
  }

  /** Delivers the queued signals in order, for as long as the job is neither starting nor migrating. */
  give(job: Job): void {
    if (this.#giving.has(job)) return;
    this.#giving.add(job);
    this.#giveAll(job).catch(() => {
      // The agent is stopping. The remaining signals are in the journal.
    });
  }

  async #giveAll(job: Job): Promise<void> {
    try {
      for (let next = job.signals[0]; next !== undefined && isSettled(job); next = job.signals[0])
        await this.#giveOne(job, next);
    } finally {
      this.#giving.delete(job);
      for (const { token } of job.signals) this.#senders.get(token)?.resolve();
    }
  }

  async #giveOne(job: Job, { signal, token }: HeldSignal): Promise<void> {
    const { host, self, table, clock, stop } = this.#home;
    const sender = this.#senders.get(token);
    try {
      await host(job.host).signal(currentRef(self, job), signal, token);
    } catch (error) {
      const code = error instanceof PlumpError ? error.code : undefined;
      // Keep the signal queued if a migration has just begun, or if no caller is left to report a silent host to.
      if (code === 'PLUMP_BUSY' || (code === 'PLUMP_UNREACHABLE' && sender === undefined)) {
        sender?.resolve();
        if (signal === SIGKILL && isMoved(job)) return this.#kill(job);
        return isSettled(job) ? sleep(clock, RETRY_DELAY_MS, stop) : undefined;
      }
      sender?.reject(error);
    }
    sender?.resolve();
    job.signals = job.signals.filter((one) => one.token !== token);
    await table.note(job);
  }

  /** Kills every copy of the job, and abandons its migration. */
  async #kill(job: Job): Promise<void> {
    await endJob(this.#home, job, { status: 128 + SIGKILL, text: '' });
  }
}

function isMoved({ move, resuming }: Job): boolean {
  return move !== undefined || resuming !== undefined;
}
