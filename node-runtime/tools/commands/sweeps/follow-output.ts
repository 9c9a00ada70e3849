// Prints the stored output of a sweep.
import { createReadStream, statSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Io } from '../../../common/cli/verb.ts';
import type { Store } from '../../client/store/store.ts';
import { markOf, OUTPUT_FILES, sweepDirectory, type SweepRow, sweepRow } from '../../client/store/sweep-rows.ts';
import { noticePrinter } from './sweep-notices.ts';
import { JobOutputReader, type Part } from '../../client/store/sweep-job-output.ts';

const POLL_INTERVAL_MS = 250;

interface Range {
  readonly start: number;
  end: number;
}

/** Prints only the output of logged jobs, because an interruption repeats the others. With `follows`, it awaits the end. */
export async function printOutput(store: Store, number: number, follows: boolean, io: Io): Promise<void> {
  const { signal } = io;
  const printNotices = noticePrinter(store, io);
  const printed = [0, 0];
  for (; ; await sleep(POLL_INTERVAL_MS, undefined, { signal })) {
    const row = sweepRow(store, number);
    for (const [index, stream] of [process.stdout, process.stderr].entries()) {
      const file = path.join(sweepDirectory(store, number), OUTPUT_FILES[index] ?? '');
      const end = row.ended !== null || row.isLive === 1 ? statSync(file).size : (markOf(row).outputBytes[index] ?? 0);
      const start = printed[index] ?? 0;
      const isRearranged = index === 0 && start === 0 && hasRepeatedJobs(store, row);
      if (isRearranged && follows && row.ended === null) continue;
      for (const range of isRearranged ? lastOutputs(store, number) : [{ start, end }])
        await copy(file, range, stream, signal);
      printed[index] = end;
    }
    printNotices(row);
    if (!follows || row.ended !== null) return;
  }
}

/** Prints the output of one job, also while it runs. With `follows`, it awaits the job's end. */
export async function printJobOutput(
  store: Store,
  [number, seq]: readonly [number, number],
  follows: boolean,
  io: Io,
): Promise<void> {
  using reader = new JobOutputReader(store, number, seq);
  for (let told: string | undefined; ; await sleep(POLL_INTERVAL_MS, undefined, { signal: io.signal })) {
    const parts = reader.next();
    if (reader.notice !== undefined && reader.notice !== told) io.err(`plumpos: ${reader.notice}`);
    told = reader.notice;
    for (const part of parts) await copyPart(part, io.signal);
    if (!follows || reader.isComplete) return;
  }
}

async function copyPart({ stream, fd, start, end }: Part, signal: AbortSignal): Promise<void> {
  await copy(`/proc/self/fd/${fd}`, { start, end }, stream === 0 ? process.stdout : process.stderr, signal);
}

/** Whether the file may have output that a later try has replaced, or that is out of order. */
function hasRepeatedJobs(store: Store, { number, state, isRetried }: SweepRow): boolean {
  return (
    (isRetried === 1 || state === 'done') &&
    store.all('SELECT 1 FROM outputs WHERE number = ? LIMIT 1', number).length > 0
  );
}

/** The stdout of each job's last try, with neighbours joined. */
function lastOutputs(store: Store, number: number): Range[] {
  const joined: Range[] = [];
  for (const range of store.all<Range>(
    'SELECT start, end FROM outputs WHERE number = ? AND end > start ORDER BY position',
    number,
  )) {
    const last = joined.at(-1);
    if (last?.end === range.start) last.end = range.end;
    else joined.push(range);
  }
  return joined;
}

async function copy(file: string, { start, end }: Range, to: NodeJS.WriteStream, signal: AbortSignal): Promise<void> {
  if (end <= start) return;
  for await (const chunk of createReadStream(file, { start, end: end - 1, signal })) await write(to, chunk as Buffer);
}

function write(stream: NodeJS.WriteStream, bytes: Buffer): Promise<void> {
  return new Promise((resolve, reject) => stream.write(bytes, (error) => (error ? reject(error) : resolve())));
}
