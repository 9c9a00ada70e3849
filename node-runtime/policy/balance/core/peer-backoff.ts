// Tracks members that did not honour their advertised capacity.
import { nextBackoffMs } from '../../../common/base/backoff.ts';
import type { Handle } from '../../../common/model/member/load-message.ts';
import type { BalanceSettings } from './settings.ts';

interface BackoffState {
  until: number;
  waitMs: number;
}

/**
 * Advertised load is only a hint. A member that advertises capacity and then refuses, fails or starves a job is skipped
 * for a time that doubles with each failure and halves with each success.
 */
export class PeerBackoff {
  readonly #records = new Map<Handle, BackoffState>();
  readonly #settings: Pick<BalanceSettings, 'distrustMs' | 'maxDistrustMs'>;

  constructor(settings: Pick<BalanceSettings, 'distrustMs' | 'maxDistrustMs'>) {
    this.#settings = settings;
  }

  allows(member: Handle, now: number): boolean {
    const record = this.#records.get(member);
    return record === undefined || now >= record.until;
  }

  /** Records a failure that counts as `times` refusals. */
  failed(member: Handle, now: number, times = 1): void {
    const { distrustMs, maxDistrustMs } = this.#settings;
    const waitMs = nextBackoffMs(
      { initialMs: distrustMs, maxMs: maxDistrustMs },
      this.#records.get(member)?.waitMs,
      times,
    );
    this.#records.set(member, { until: now + waitMs, waitMs });
  }

  /** Records a success. */
  succeeded(member: Handle): void {
    const record = this.#records.get(member);
    if (record === undefined) return;
    record.waitMs /= 2;
    if (record.waitMs < this.#settings.distrustMs) this.#records.delete(member);
  }

  /** Records the result of a start or migration for which the member had reserved capacity. */
  ended(member: Handle, done: boolean, now: number): void {
    if (done) this.succeeded(member);
    else this.failed(member, now);
  }

  forget(member: Handle): void {
    this.#records.delete(member);
  }
}
