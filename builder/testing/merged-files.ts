// Lets many small test files share a few of ava's workers, each of which would otherwise load all its imports again.
import { readFileSync } from 'node:fs';
import path from 'node:path';

/** Each of these files declares the tests of one group in PLUMPOS_MERGED (test/helpers/common/merged-tests.ts). */
export const MERGED_ENTRIES = ['test/merged/first.test.ts', 'test/merged/second.test.ts'] as const;

/** A hook would apply to the tests of the other files too, and a file that awaits cannot be loaded synchronously. */
const NEEDS_OWN_WORKER = /\btest\.(?!serial\(|ts\b)\w|^(\S.*)?\bawait\b/m;

export interface MergedFiles {
  /** The files to give to ava. */
  readonly files: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** @param files paths relative to the checkout `root` */
export function mergeFiles(root: string, files: readonly string[]): MergedFiles {
  const separate = files.filter((file) => NEEDS_OWN_WORKER.test(readFileSync(path.join(root, file), 'utf8')));
  const merged = files.filter((file) => !separate.includes(file));
  const groups = MERGED_ENTRIES.map((_, group) => merged.filter((_file, at) => at % MERGED_ENTRIES.length === group));
  const entries = MERGED_ENTRIES.filter((_, group) => groups[group]?.length !== 0);
  return { files: [...entries, ...separate], env: { PLUMPOS_MERGED: JSON.stringify(groups) } };
}

/** Removes the directory and the merged file that ava puts before the title of a unit test. */
export function withoutWorker(title: string): string {
  return title.replace(/^(merged › \w+|unit) › /, '');
}
