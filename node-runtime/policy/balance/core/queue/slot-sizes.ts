// Numbers the sizes of a home's queued jobs. Slots of one size are interchangeable, so they share a sequence number.
import { MAX_WEIGHT, OFFER, SLOT, type SlotSize } from '../../../../common/model/member/load-message.ts';
import { ONE_CPU } from './slot-count.ts';
import type { WaitingJob } from './waiting-jobs.ts';

/** Estimates are rounded to this, so that not every job that ends changes the requests of its batch. */
const GRAIN = 10;
/** The oldest size is forgotten beyond this number. A grant for it is then released. */
const MAX_SIZES = 4096;

/** Returns the demand for which a job waits. One that is expected to use about one CPU or less counts as one. */
export function weightOf({ cores, cpuPercent = ONE_CPU }: Pick<WaitingJob, 'cores' | 'cpuPercent'>): number {
  if (cores !== undefined) return cores === 'all' ? MAX_WEIGHT : Math.min(MAX_WEIGHT, 100 * cores);
  const rounded = Math.round(cpuPercent / GRAIN) * GRAIN;
  return rounded <= ONE_CPU + GRAIN ? ONE_CPU : Math.min(MAX_WEIGHT, rounded);
}

export function sizeOf(job: WaitingJob): SlotSize {
  return { weight: weightOf(job), memoryMB: Math.ceil(job.memoryMB), isReserved: job.cores !== undefined };
}

/** Returns whether the job may start on a slot of this size. An estimate may have changed since the request. */
export function suits(size: SlotSize, job: WaitingJob): boolean {
  if (job.memoryMB > size.memoryMB || size.isReserved !== (job.cores !== undefined)) return false;
  return !size.isReserved || size.weight === weightOf(job);
}

export class SlotSizes {
  readonly #seqs = new Map<string, number>();
  readonly #sizes = new Map<number, SlotSize>();
  #count = 0;

  seqOf(size: SlotSize): number {
    const known = this.#seqs.get(keyOf(size));
    if (known !== undefined) return known;
    const [oldest] = this.#sizes;
    if (oldest !== undefined && this.#sizes.size >= MAX_SIZES) {
      this.#sizes.delete(oldest[0]);
      this.#seqs.delete(keyOf(oldest[1]));
    }
    const seq = SLOT + (this.#count++ % (OFFER - SLOT));
    this.#seqs.set(keyOf(size), seq);
    this.#sizes.set(seq, size);
    return seq;
  }

  sizeAt(seq: number): SlotSize | undefined {
    return this.#sizes.get(seq);
  }
}

function keyOf({ weight, memoryMB, isReserved }: SlotSize): string {
  return `${weight} ${memoryMB} ${isReserved}`;
}
