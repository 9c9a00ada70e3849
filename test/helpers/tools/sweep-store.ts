// A temporary store with sweeps that have no jobs.
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import type { ExecutionContext } from 'ava';
import { Store } from '#runtime/tools/client/store/store.ts';

/** The sweeps count from 1, and have just been submitted. */
export function storeWithSweeps(t: ExecutionContext, count: number): Store {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-sweeps-'));
  const store = new Store(directory);
  t.teardown(() => {
    store[Symbol.dispose]();
    rmSync(directory, { recursive: true });
  });
  const sql = `INSERT INTO sweeps (number, submitted, command, directory, joblog, isLive, total, mark)
    VALUES (?, 0, '', '', ?, 0, 4, '{"lines":"","logBytes":0}')`;
  for (let number = 1; number <= count; number++) {
    store.run(sql, number, path.join(directory, `log${number}`));
    store.addLaunch(number, { request: { options: {} }, known: {} });
  }
  return store;
}
