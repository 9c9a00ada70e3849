// Decides whether a member is under memory pressure, and how much memory it must free.
import { hostReserveMB } from '../../../../common/model/member/memory-reserve.ts';
import type { BalanceSettings } from '../settings.ts';

/** A member's memory as the kernel reports it. */
export interface MemoryState {
  /** `some avg10` of /proc/pressure/memory: the percentage of the last 10 s in which a task waited for memory. */
  readonly somePercent: number;
  /** `some avg60`: the same for the last minute. */
  readonly minutePercent: number;
  /** MemAvailable in MB. */
  readonly freeMB: number;
  /** The part of `freeMB` that jobs cannot get, because the kernel keeps the agent's program cached. */
  readonly protectedMB: number;
  readonly totalMB: number;
}

/** The fraction of all memory that a member under pressure tries to have free. */
const WANTED_FREE = 1 / 16;

/**
 * Returns how many MB should leave to end the pressure before the OOM killer acts, or 0 if there is no pressure. Low
 * free memory alone is not pressure, because caches fill all memory, unless almost nothing is left. Waiting tasks are
 * not pressure either while half the memory is free: they are at their own limit (`run --mem`).
 *
 * A job's start or migration displaces caches, so tasks wait for a few seconds although everything fits. Unless memory
 * is scarce, the waits must therefore show in the average of a minute too.
 */
export function shortMemory(
  { somePercent, minutePercent, freeMB, protectedMB, totalMB }: MemoryState,
  { pressedPercent, spareMB }: Pick<BalanceSettings, 'pressedPercent' | 'spareMB'>,
): number {
  const minFreeMB = Math.min(spareMB, hostReserveMB(totalMB));
  const wantedMB = Math.max(minFreeMB, totalMB * WANTED_FREE);
  const isScarce = freeMB - protectedMB < wantedMB;
  const waitPercent = isScarce ? somePercent : Math.min(somePercent, minutePercent);
  if (freeMB >= minFreeMB && (waitPercent < pressedPercent || freeMB > totalMB / 2)) return 0;
  return Math.max(1, Math.ceil(wantedMB - freeMB));
}
