// The suspicion timer: how long a suspect has to refute before it is declared dead.
import type { Clock } from '../../../common/base/clock.ts';
import type { Abi } from '../../../common/model/cpu/architecture.ts';
import type { Settings } from './settings.ts';

/**
 * Returns the timeout of a suspicion that has C = `confirmed` of K = `wanted` confirmations (Lifeguard §IV.B):
 * max(min, max − (max − min) · log(C + 1) / log(K + 1)).
 */
export function suspicionMs(confirmed: number, wanted: number, min: number, max: number): number {
  if (wanted < 1) return min;
  const share = Math.log(confirmed + 1) / Math.log(wanted + 1);
  return Math.max(min, max - (max - min) * share);
}

/** Returns the minimum timeout for n members: mult · max(1, log10 n) · period (memberlist's `suspicionTimeout`). */
export function minSuspicionMs(settings: Settings, members: number): number {
  return settings.suspicionMult * Math.max(1, Math.log10(Math.max(1, members))) * settings.periodMs;
}

/** At most this many endpoints of a suspect extend its timeout. */
const MAX_ENDPOINTS = 4;

/**
 * Returns the extra time for a suspect with several NICs: one period for each endpoint but the first. When one of its
 * cables fails, all members lose it at once and need time to try its other endpoints in turn.
 */
export function failoverAllowanceMs(settings: Settings, endpoints: number): number {
  return settings.periodMs * Math.max(0, Math.min(endpoints, MAX_ENDPOINTS) - 1);
}

/** A 32-bit member may be a hundred times slower than the others, and need seconds for one busy moment. */
const SLOW_MEMBER_PERIODS = 12;

/** Returns the extra time for a suspect whose CPU is of an old kind. */
export function slownessAllowanceMs(settings: Settings, abi: Abi): number {
  return abi === 'i386' ? SLOW_MEMBER_PERIODS * settings.periodMs : 0;
}

/** The size of the cluster, the member that raised the suspicion, and the suspect's extra time. */
export interface SuspicionContext {
  readonly members: number;
  readonly by: string;
  readonly extraMs: number;
}

/** The callbacks of a suspicion. */
export interface SuspicionCallbacks {
  /** Called when half of the minimum timeout remains, to tell the suspect directly in case gossip has missed it. */
  finalWarning(): void;
  expired(lateMs: number): void;
}

/** A running suspicion. It calls `expired` unless it is disposed of first, and confirmations make it expire sooner. */
export class Suspicion implements Disposable {
  readonly #clock: Clock;
  readonly #by: Set<string>;
  readonly #wanted: number;
  readonly #min: number;
  readonly #max: number;
  readonly #callbacks: SuspicionCallbacks;
  #start: number;
  #timer: Disposable;

  constructor(
    clock: Clock,
    settings: Settings,
    { members, by, extraMs }: SuspicionContext,
    callbacks: SuspicionCallbacks,
  ) {
    this.#clock = clock;
    this.#by = new Set([by]);
    const minMs = minSuspicionMs(settings, members);
    this.#min = minMs + extraMs;
    this.#max = minMs * settings.suspicionMaxMult + extraMs;
    // A cluster that is too small to supply the confirmations uses the minimum timeout.
    this.#wanted = members - 2 < settings.confirmations ? 0 : settings.confirmations;
    this.#callbacks = callbacks;
    this.#start = clock.now();
    this.#timer = this.#arm();
  }

  /** Records a confirmation by another member. Returns true if it counted and should be gossiped. */
  confirm(by: string): boolean {
    if (this.#by.has(by) || this.#by.size - 1 >= this.#wanted) return false;
    this.#by.add(by);
    this.#timer[Symbol.dispose]();
    this.#timer = this.#arm();
    return true;
  }

  /** Restarts the timer with `ms` remaining, because our information may be stale. */
  extend(ms: number): void {
    this.#timer[Symbol.dispose]();
    this.#start = this.#clock.now() - (this.#timeoutMs() - ms);
    this.#timer = this.#arm();
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
  }

  #timeoutMs(): number {
    return suspicionMs(this.#by.size - 1, this.#wanted, this.#min, this.#max);
  }

  #arm(): Disposable {
    const due = this.#start + this.#timeoutMs();
    const left = due - this.#clock.now();
    const expiry = () =>
      this.#clock.after(due - this.#clock.now(), () => this.#callbacks.expired(this.#clock.now() - due));
    let timer = this.#clock.after(left - this.#min / 2, () => {
      timer = expiry();
      this.#callbacks.finalWarning();
    });
    return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
  }
}
