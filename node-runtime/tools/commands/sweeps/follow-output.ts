// Prints the stored output of a sweep.
import { createReadStream, statSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Store } from '../../client/store/store.ts';
import { markOf, OUTPUT_FILES, sweepDirectory, sweepRow } from '../../client/store/sweep-rows.ts';

const POLL_INTERVAL_MS = 250;

/** Prints only the output of logged jobs, because an interruption repeats the others. With `follows`, it awaits the end. */
export async function printOutput(store: Store, number: number, follows: boolean, signal: AbortSignal): Promise<void> {
  const printed = [0, 0];
  for (; ; await sleep(POLL_INTERVAL_MS, undefined, { signal })) {
    const row = sweepRow(store, number);
    for (const [index, stream] of [process.stdout, process.stderr].entries()) {
      const file = path.join(sweepDirectory(store, number), OUTPUT_FILES[index] ?? '');
      const end = row.ended !== null || row.isLive === 1 ? statSync(file).size : (markOf(row).outputBytes[index] ?? 0);
      const start = printed[index] ?? 0;
      if (end > start)
        for await (const chunk of createReadStream(file, { start, end: end - 1, signal }))
          await write(stream, chunk as Buffer);
      printed[index] = end;
    }
    if (!follows || row.ended !== null) return;
  }
}

function write(stream: NodeJS.WriteStream, bytes: Buffer): Promise<void> {
  return new Promise((resolve, reject) => stream.write(bytes, (error) => (error ? reject(error) : resolve())));
}
