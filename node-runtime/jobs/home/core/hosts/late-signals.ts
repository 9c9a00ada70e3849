// Lets the signals for a job on a silent host arrive before its file requests are carried out. See "Late signals" in
// docs/internals/fences.md.
import { constants } from 'node:os';
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import type { SignalEffects } from '../../../../common/model/job/guest.ts';
import { currentRef, type Job, SIGNALLED_STATUS } from '../../../job/core/job.ts';
import { hasEnded, isSettled, isUnderWay } from '../../../job/core/job-state.ts';
import type { Uses } from '../home-parts.ts';
import type { JobHook } from '../hooks.ts';
import { connect } from '../job-links.ts';
import type { RetryDeps } from '../retry.ts';

type Deps = RetryDeps &
  Uses<'self' | 'host' | 'relay' | 'table' | 'access' | 'liveness' | 'isSilent' | 'notices' | 'ending'>;

/** A shim that waits for the writes of its exited program takes no signal. */
const DELIVERY_TIMEOUT_MS = 6000;
const { SIGHUP, SIGINT, SIGQUIT, SIGTERM } = constants.signals;
const TERMINATING: ReadonlySet<number> = new Set([SIGHUP, SIGINT, SIGQUIT, SIGTERM]);

/** Whether the user has asked the job to end, and the job has not learnt that yet. */
export function awaitsTermination({ lateSignals = [] }: Job): boolean {
  return lateSignals.some((signal) => TERMINATING.has(signal));
}

export class LateSignals implements JobHook {
  readonly #home: Deps;
  /** The jobs whose hosts have not answered a question about signals yet. */
  readonly #asking = new WeakSet<Job>();
  /** The signals that each deputy is passing on, and until when home waits for that. */
  readonly #deliveries = new WeakMap<Job, { readonly signals: readonly number[]; readonly until: number }>();

  constructor(home: Deps) {
    this.#home = home;
  }

  /** Takes a deputy's list of the signals that the job's shim has not confirmed. */
  async note(job: Job, signals: readonly number[]): Promise<void> {
    job.lateSignals = signals;
    await this.#home.table.update(job);
    this.#advance(job);
  }

  round(): void {
    for (const job of this.#home.table.live()) this.#advance(job);
  }

  #advance(job: Job): void {
    if (job.signalHold === undefined && (job.lateSignals ?? []).length === 0) return;
    this.#step(job).catch((error: unknown) => {
      const isSilence = error instanceof PlumpError && error.code === 'PLUMP_UNREACHABLE';
      if (!isSilence && !this.#home.stop.aborted) this.#home.event('job.trouble', messageOf(error));
    });
  }

  async #step(job: Job): Promise<void> {
    const { isSilent, clock } = this.#home;
    const delivery = this.#deliveries.get(job);
    if (job.signalHold === undefined) {
      if (isUnderWay(job) && isSilent(job.host)) await this.#hold(job);
    } else if (job.signalHold === 'asking') {
      await this.#decide(job);
    } else if (job.lateSignals?.length === 0 || delivery === undefined || clock.now() >= delivery.until) {
      await this.#release(job, delivery?.signals ?? []);
    }
  }

  async #hold(job: Job): Promise<void> {
    const { table, relay, access, notices, liveness } = this.#home;
    job.signalHold = 'asking';
    await Promise.all([table.update(job), relay.wait(job), access.settle(job.host, job.spec.user)]);
    // The jobs of a batch get one text, which the batch prints once.
    const text =
      job.options.batch === undefined
        ? `the signal waits for ${liveness.name(job.host)}, which does not answer; a job that handles it can still write then; 'plumpos forget ${job.deputy.pid}' gives the job up`
        : "a signal waits for hosts that do not answer; a job that handles it can still write then; 'plumpos forget PID' gives a job up";
    notices.warn(job, 'signal', text);
  }

  async #decide(job: Job): Promise<void> {
    const { ending, liveness, clock, table } = this.#home;
    const signals = job.lateSignals ?? [];
    const effects = await this.#effects(job, signals);
    // A signal that has come meanwhile is part of the next question.
    if (effects === undefined || job.signalHold !== 'asking' || signals !== (job.lateSignals ?? signals)) return;
    if (effects.fatal !== undefined) {
      const text = `the signal has ended the job, and what it had not yet written from ${liveness.name(job.host)} is dropped`;
      return await ending.end(job, { status: SIGNALLED_STATUS + effects.fatal, text });
    }
    job.signalHold = 'delivering';
    this.#deliveries.set(job, { signals, until: clock.now() + DELIVERY_TIMEOUT_MS });
    await table.update(job);
    if (isSettled(job)) await connect(this.#home, job);
  }

  async #release(job: Job, signals: readonly number[]): Promise<void> {
    const { access, table } = this.#home;
    const effects = await this.#effects(job, signals);
    if (effects === undefined || job.signalHold !== 'delivering') return;
    job.signalHold = undefined;
    await access.settle(job.host, job.spec.user, effects.killedTasks);
    await table.update(job);
  }

  /**
   * An overloaded host may miss every poll, so it is asked even while it is silent. A request that has waited through
   * an absence can be slow to arrive, so a host that answers is asked again.
   * @returns undefined if this call has not asked, or the job has ended
   */
  async #effects(job: Job, signals: readonly number[]): Promise<SignalEffects | undefined> {
    const { host, self, isSilent } = this.#home;
    if (this.#asking.has(job) && isSilent(job.host)) return undefined;
    this.#asking.add(job);
    try {
      const effects = await host(job.host).signalEffects(currentRef(self, job), signals);
      return hasEnded(job) ? undefined : effects;
    } finally {
      this.#asking.delete(job);
    }
  }
}
