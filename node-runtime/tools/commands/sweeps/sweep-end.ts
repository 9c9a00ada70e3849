// Records the end of a sweep, and deletes what only its jobs needed.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { Store } from '../../client/store/store.ts';
import { sweepDirectory, sweepRow } from '../../client/store/sweep-rows.ts';
import type { SweepLaunch } from './submit-sweep.ts';

export interface SweepEnd {
  readonly state: 'done' | 'failed' | 'cancelled';
  readonly status: number;
  readonly text?: string;
}

/** The first end counts. */
export function endSweep(store: Store, number: number, { state, status, text }: SweepEnd): void {
  const sql = `UPDATE sweeps SET state = ?, status = ?, text = ?, ended = ?, expectedEnd = NULL
    WHERE number = ? AND ended IS NULL`;
  store.run(sql, state, status, text ?? null, Date.now(), number);
}

/** Deletes the sweep's arguments and environment unless `sweeps retry` needs them. No process is started for it afterwards. */
export function closeSweep(store: Store, number: number): void {
  const { state, total, done, failed } = sweepRow(store, number);
  const isComplete = state === 'done' && done - failed === total;
  if (!isComplete && store.launchOf<SweepLaunch>(number)?.known !== undefined)
    return store.transaction(() => {
      store.run('REPLACE INTO endedLaunches SELECT * FROM launches WHERE number = ?', number);
      store.removeLaunch(number);
    });
  const directory = sweepDirectory(store, number);
  for (const name of existsSync(directory) ? readdirSync(directory) : [])
    if (name.startsWith('list-')) rmSync(path.join(directory, name));
  store.removeLaunch(number);
}
