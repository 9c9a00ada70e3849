// Finds a directory of installed software whose declaration would have made a batch's jobs faster.
import { existsSync, lstatSync, readdirSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { textOf } from '../../../common/base/byte-text.ts';
import { isWithin } from '../../../common/base/is-within.ts';
import { installationOf, isInterpreterCache } from '../../../common/guesses/installations.ts';
import type { FileTraffic } from '../../../common/model/job/file-traffic.ts';
import { installedRefusal } from '../jobs/installed-refusal.ts';

export interface BatchFacts {
  /** The time of all jobs together. */
  readonly jobsMs: number;
  /** When the batch began, on the wall clock. */
  readonly begunMs: number;
  /** Its working directory, and the paths to which it writes. */
  readonly ownPaths: readonly string[];
  readonly home: string | undefined;
}

const MIN_OPENS = 500;
/** An open also takes time in both kernels and in homefs. */
const MIN_OPEN_MS = 0.2;
const MIN_SAVED_SHARE = 0.1;
/** A larger directory is not searched for results, and so not suggested. */
const MAX_ENTRIES = 300_000;

/** @param traffic that of this batch alone */
export function installedSuggestion(traffic: FileTraffic, batch: BatchFacts): string | undefined {
  const { opens, samples, delayMs, roundTrips } = traffic;
  if (opens < MIN_OPENS) return undefined;
  const found = samples.map((sample) => installationOf(textOf(sample.path), existsSync));
  const countOf = (directory: string) => found.filter((each) => each === directory).length;
  const [directory] = found.filter((each) => each !== undefined).toSorted((a, b) => countOf(b) - countOf(a));
  if (directory === undefined) return undefined;
  const savedOpens = (opens * countOf(directory)) / samples.length;
  const savedMs = savedOpens * Math.max(MIN_OPEN_MS, delayMs / roundTrips);
  if (savedOpens < MIN_OPENS || savedMs < MIN_SAVED_SHARE * batch.jobsMs) return undefined;
  return installedRefusal(directory, batch.home) !== undefined || mayHoldResults(directory, batch)
    ? undefined
    : directory;
}

function mayHoldResults(directory: string, { ownPaths, begunMs }: BatchFacts): boolean {
  try {
    return ownPaths.some((own) => isWithin(realpathSync(own), directory)) || hasNewFile(directory, begunMs);
  } catch {
    return true;
  }
}

function hasNewFile(top: string, sinceMs: number): boolean {
  const directories = [top];
  let count = 0;
  for (const directory of directories)
    for (const entry of readdirSync(directory, { withFileTypes: true })) {
      const file = path.join(directory, entry.name);
      if (++count > MAX_ENTRIES || (entry.isFile() && lstatSync(file).ctimeMs >= sinceMs)) return true;
      if (entry.isDirectory() && !isInterpreterCache(entry.name)) directories.push(file);
    }
  return false;
}
