// Records the end of a sweep, and deletes what only its jobs needed.
import { existsSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { Store } from '../../client/store/store.ts';
import { sweepDirectory } from '../../client/store/sweep-rows.ts';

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

/** Deletes the sweep's arguments and environment. No process is started for it afterwards. */
export function removeLists(store: Store, number: number): void {
  const directory = sweepDirectory(store, number);
  for (const name of existsSync(directory) ? readdirSync(directory) : [])
    if (name.startsWith('list-')) rmSync(path.join(directory, name));
  store.removeLaunch(number);
}
