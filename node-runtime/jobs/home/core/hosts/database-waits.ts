// Tells the user when a job waits for its host's turn at a database.
import type { Uses } from '../home-parts.ts';
import type { JobHook } from '../hooks.ts';

export function databaseWaitsHook(home: Uses<'table' | 'notes' | 'notices'>): JobHook {
  return {
    round() {
      for (const job of home.table.live()) {
        const text = job.local ? undefined : home.notes?.waitOf(job);
        if (text !== undefined) home.notices.warn(job, 'database', text);
      }
    },
  };
}
