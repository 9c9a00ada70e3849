// Inspects many tasks without keeping the agent from its other work.
import { setImmediate as letOthersRun } from 'node:timers/promises';

const BATCH_SIZE = 8;

/** Like `Promise.all` over a map, but in batches. A slow PC that inspected hundreds at once would count as dead. */
export async function mapTasks<T, R>(tasks: readonly T[], inspect: (task: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let start = 0; start < tasks.length; start += BATCH_SIZE) {
    if (start > 0) await letOthersRun();
    results.push(...(await Promise.all(tasks.slice(start, start + BATCH_SIZE).map((task) => inspect(task)))));
  }
  return results;
}
