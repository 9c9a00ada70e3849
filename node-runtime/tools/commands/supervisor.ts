// A user's supervisor. The agent starts it with her rights, and it runs her detached work until none is left.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { EXIT, PlumpError } from '../../common/base/errors.ts';
import { Store } from '../client/store/store.ts';
import { clusterPlace } from './batch/place.ts';
import { SlurmTasks } from './slurm/supervise/slurm-tasks.ts';
import { SweepProcesses } from './sweeps/sweep-processes.ts';
import { updateList } from './slurm/supervise/listed-files.ts';
import path from 'node:path';
import os from 'node:os';
import { ADVICE_FILE } from '../client/store/sweep-rows.ts';
import { storeAdvice } from './batch/stored-advice.ts';
import { watchTraffic } from './batch/traffic-summary.ts';

const POLL_INTERVAL_MS = 200;

export async function runSupervisor(): Promise<number> {
  using store = new Store();
  await updateList();
  const watch = await watchTraffic(os.homedir());
  const parts = [new SweepProcesses(store), new SlurmTasks(store, await clusterPlace({}))] as const;
  const { facts } = parts[1];
  const factsNow = () => ({ jobsMs: facts.jobsMs, ownPaths: [...facts.directories] });
  await using _advice = storeAdvice(path.join(store.directory, ADVICE_FILE), watch, factsNow);
  const hasWork = () => parts.some((part) => part.hasWork());
  // The store disappears when the head leaves its cluster.
  for (; existsSync(store.directory); await sleep(POLL_INTERVAL_MS))
    try {
      for (const part of parts) part.check();
      if (!hasWork() && store.markIdle(hasWork)) break;
    } catch (error) {
      // An exit would end the running Slurm jobs, so a full disk only delays the work.
      if (!(error instanceof PlumpError) || error.code !== 'PLUMP_DISK') throw error;
    }
  return EXIT.done;
}
