// The median and the maximum of what the jobs of a batch have used.
import type { JobTotals } from '../../../common/model/job/job.ts';

/** Values within this factor share a bucket, so that memory stays bounded however many jobs there are. */
const BUCKET_FACTOR = 1.005;
const MB = 2 ** 20;

class Distribution {
  readonly #buckets = new Map<number, { readonly max: number; readonly count: number }>();
  count = 0;

  add(value: number): void {
    const key = Math.round(Math.log1p(value) / Math.log(BUCKET_FACTOR));
    const { max, count } = this.#buckets.get(key) ?? { max: 0, count: 0 };
    this.#buckets.set(key, { max: Math.max(max, value), count: count + 1 });
    this.count++;
  }

  /** Of an even number of values, the median is the higher of the two in the middle. */
  text(format: (value: number) => string): string {
    const sorted = [...this.#buckets.values()].toSorted((a, b) => a.max - b.max);
    let seen = 0;
    const median = sorted.find(({ count }) => (seen += count) > this.count / 2);
    return `${format(median?.max ?? 0)} / ${format(sorted.at(-1)?.max ?? 0)}`;
  }
}

export class UsageSummary {
  readonly #elapsedMs = new Distribution();
  readonly #cpuPercent = new Distribution();
  readonly #peakBytes = new Distribution();
  /** The time of all jobs together. */
  totalMs = 0;

  get jobs(): number {
    return this.#elapsedMs.count;
  }

  add({ elapsedMs, cpuMs, peakBytes }: JobTotals): void {
    this.totalMs += elapsedMs;
    this.#elapsedMs.add(elapsedMs);
    this.#cpuPercent.add((100 * cpuMs) / Math.max(1, elapsedMs));
    this.#peakBytes.add(peakBytes);
  }

  /** Returns no line if no job was measured. Memory is rounded up, so that it can be given to --mem. */
  lines(): string[] {
    const { count } = this.#elapsedMs;
    if (count === 0) return [];
    const figures = [
      `time ${this.#elapsedMs.text((ms) => `${(ms / 1000).toFixed(ms < 100_000 ? 1 : 0)} s`)}`,
      `CPU ${this.#cpuPercent.text((percent) => `${Math.round(percent)} %`)}`,
      `memory ${this.#peakBytes.text((bytes) => `${Math.ceil(bytes / MB)} MB`)}`,
    ];
    return [`plumpos batch: median / maximum of ${count} ${count === 1 ? 'job' : 'jobs'}: ${figures.join(', ')}`];
  }
}
