import { nextBackoffMs } from '../../base/backoff.ts';
import type { Handle } from '../../model/load-message.ts';
import type { BalanceSettings } from './settings.ts';

interface Record_ {
  until: number;
  waitMs: number;
}

/**
 * Whom not to ask for a while. What a member advertises is only a hint: one that shows room and refuses, takes a job and fails it, or
 * lets it starve, is left alone, each time twice as long. Good work shortens that again.
 */
export class PeerBackoff {
  readonly #records = new Map<Handle, Record_>();
  readonly #settings: Pick<BalanceSettings, 'distrustMs' | 'maxDistrustMs'>;

  constructor(settings: Pick<BalanceSettings, 'distrustMs' | 'maxDistrustMs'>) {
    this.#settings = settings;
  }

  trusts(member: Handle, now: number): boolean {
    const record = this.#records.get(member);
    return record === undefined || now >= record.until;
  }

  /** It broke its word; `times` as bad as a refusal. */
  broken(member: Handle, now: number, times = 1): void {
    const { distrustMs, maxDistrustMs } = this.#settings;
    const waitMs = nextBackoffMs(
      { initialMs: distrustMs, maxMs: maxDistrustMs },
      this.#records.get(member)?.waitMs,
      times,
    );
    this.#records.set(member, { until: now + waitMs, waitMs });
  }

  /** It did what it promised. */
  kept(member: Handle): void {
    const record = this.#records.get(member);
    if (record === undefined) return;
    record.waitMs /= 2;
    if (record.waitMs < this.#settings.distrustMs) this.#records.delete(member);
  }

  /** How that went for which it had set room aside. */
  ended(member: Handle, done: boolean, now: number): void {
    if (done) this.kept(member);
    else this.broken(member, now);
  }

  forget(member: Handle): void {
    this.#records.delete(member);
  }
}
