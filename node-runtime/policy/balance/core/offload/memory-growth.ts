// Detects guests whose memory grows so fast that the host will soon run out.
import { hostReserveMB } from '../../../../common/model/member/memory-reserve.ts';

interface GuestSize {
  readonly key: string;
  readonly runs: boolean;
  readonly memoryMB: number;
}

/** Growth must show in this many consecutive readings, so that allocation at startup is ignored. */
const READINGS = 3;
/** Slower growth (MB/s) is left to the memory pressure check. */
const MIN_MBS = 0.5;
/** The time in seconds that it takes to find a target, agree on the migration and freeze the guest. */
const AHEAD_S = 5;

interface GrowthHistory {
  readonly memoryMB: number;
  /** The most recent growth rates in MB/s. */
  readonly rates: readonly number[];
}

/**
 * Predicts memory exhaustion. When the kernel reports pressure, a fast-growing guest has only seconds left, which is
 * too late to begin a migration.
 */
export class MemoryGrowth {
  #guests = new Map<string, GrowthHistory>();
  #atMs = Number.NEGATIVE_INFINITY;

  update(now: number, guests: readonly GuestSize[]): void {
    const seconds = (now - this.#atMs) / 1000;
    if (seconds <= 0) return;
    const running = guests.filter(({ runs }) => runs);
    this.#guests = new Map(
      running.map(({ key, memoryMB }) => [key, withReading(this.#guests.get(key), memoryMB, seconds)]),
    );
    this.#atMs = now;
  }

  /** Returns the size of the smallest guest that will soon use all free memory at its current rate, or 0. */
  outgrownMB(freeMB: number, totalMB = Number.POSITIVE_INFINITY): number {
    const growing = [...this.#guests.values()].filter((guest) => {
      const rate = steadyRate(guest);
      return rate > 0 && AHEAD_S * rate > freeMB - hostReserveMB(totalMB);
    });
    return growing.length === 0 ? 0 : Math.max(1, Math.floor(Math.min(...growing.map(({ memoryMB }) => memoryMB))));
  }
}

function withReading(before: GrowthHistory | undefined, memoryMB: number, seconds: number): GrowthHistory {
  if (before === undefined) return { memoryMB, rates: [] };
  return { memoryMB, rates: [...before.rates, (memoryMB - before.memoryMB) / seconds].slice(-READINGS) };
}

function steadyRate({ rates }: GrowthHistory): number {
  const rate = Math.min(...rates);
  return rates.length < READINGS || rate < MIN_MBS ? 0 : rate;
}
