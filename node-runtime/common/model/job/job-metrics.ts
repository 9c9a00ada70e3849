// Counts a home's migrations from its events, and renders them with its jobs as metrics.
import { metric } from '../../base/prometheus.ts';
import type { ClusterEvent } from '../event.ts';

/** The upper bounds of the freeze-time histogram, in seconds. */
const BUCKETS = [0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, Number.POSITIVE_INFINITY];

/** The numbers of a home's jobs, of all users. */
export interface JobCounts {
  readonly running: number;
  readonly queued: number;
}

export class JobMetrics {
  /** Finished migrations by the balancer's reason. `request` stands for all that no balancer proposed. */
  readonly #moved = new Map(['request', 'load', 'memory', 'leave'].map((reason) => [reason, 0]));
  readonly #buckets = BUCKETS.map((bound) => ({ bound, count: 0 }));
  #failed = 0;
  #bytes = 0;
  #frozenSeconds = 0;

  /** Counts an event if it is the end of a migration. */
  observe({ type, fields }: ClusterEvent): void {
    if (type === 'job.stays') this.#failed++;
    if (type !== 'job.moved') return;
    const reason = String(fields['why'] ?? 'request');
    const seconds = Number(fields['frozenMs']) / 1000;
    this.#moved.set(reason, (this.#moved.get(reason) ?? 0) + 1);
    this.#bytes += Number(fields['bytes']);
    this.#frozenSeconds += seconds;
    for (const bucket of this.#buckets) if (seconds <= bucket.bound) bucket.count++;
  }

  /** Returns the lines of the metrics. */
  lines({ running, queued }: JobCounts): string[] {
    const moved = [...this.#moved].map(([reason, count]) => [`reason="${reason}"`, count] as const);
    const buckets = this.#buckets.map(
      ({ bound, count }) => [`le="${Number.isFinite(bound) ? bound : '+Inf'}"`, count, '_bucket'] as const,
    );
    return [
      ...metric('jobs', 'gauge', 'Jobs of this home that have a host', [['', running]]),
      ...metric('queue_length', 'gauge', 'Jobs of this home that wait in its queue', [['', queued]]),
      ...metric('migrations_total', 'counter', 'Finished migrations of jobs of this home', moved),
      ...metric('migration_failures_total', 'counter', 'Refused or aborted migrations', [['', this.#failed]]),
      ...metric('migration_bytes_total', 'counter', 'Bytes that finished migrations sent', [['', this.#bytes]]),
      ...metric('migration_freeze_seconds', 'histogram', 'Time for which a migration froze its job', [
        ...buckets,
        ['', this.#frozenSeconds, '_sum'],
        ['', buckets.at(-1)?.[1] ?? 0, '_count'],
      ]),
    ];
  }
}
