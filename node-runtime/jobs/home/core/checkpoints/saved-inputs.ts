// Records the data files that a job only reads, and finds those that were edited in place since its checkpoint.
import type { JobUser } from '../../../../common/model/job/job-spec.ts';
import { NAME_CACHE } from '../../../../common/guesses/file-names.ts';
import type { FileState, UserFiles } from '../user-files.ts';
import type { SavedFile } from './checkpoint-store.ts';

/**
 * The job stands still while its inputs are read, so they share this amount.
 * docs/reference/checkpoint-limits.md states it.
 */
const MAX_READ_BYTES = 16 * 2 ** 20;
/** One sample from each end of a file. */
const MIN_LIMIT = 2 * 2 ** 16;

/** Adds `input` to the files at these paths. */
export async function withInputs(
  userFiles: UserFiles,
  user: JobUser,
  files: readonly SavedFile[],
  readOnly: ReadonlySet<string>,
): Promise<SavedFile[]> {
  const inputs = files.filter(({ path, isCode }) => readOnly.has(path) && !isCode && !NAME_CACHE.test(path));
  const limit = Math.max(MIN_LIMIT, limitFor(inputs.map(({ size }) => size)));
  const sums = await userFiles.digest(
    user,
    inputs.map(({ path, size }) => ({ path, size, limit })),
  );
  const sumOf = new Map(inputs.map((file, index) => [file, sums[index]]));
  return files.map((file) => {
    const sum = sumOf.get(file);
    return sumOf.has(file) ? { ...file, input: { limit, ...(sum !== undefined && { sum }) } } : file;
  });
}

/** The largest limit for one file with which all fit. What the small files leave is shared by the large ones. */
function limitFor(sizes: readonly number[]): number {
  let left = MAX_READ_BYTES;
  for (const [index, size] of sizes.toSorted((a, b) => a - b).entries()) {
    const share = Math.floor(left / (sizes.length - index));
    if (size > share) return share;
    left -= size;
  }
  return MAX_READ_BYTES;
}

/** Returns the first input whose earlier bytes have changed. @param states the present state of each file */
export async function editedInput(
  userFiles: UserFiles,
  user: JobUser,
  files: readonly SavedFile[],
  states: readonly FileState[],
): Promise<SavedFile | undefined> {
  const inputs = files.flatMap((file, index) => {
    const now = states[index];
    return file.input && now ? [{ file, now, path: file.path, size: file.size, ...file.input }] : [];
  });
  const sums = await userFiles.digest(user, inputs);
  const edited = inputs.find(({ file, now, size, limit, sum }, index) => {
    if (now.size < size || (sum !== undefined && sum !== sums[index])) return true;
    // Samples cannot prove that a file is the same, so a write that has not made it longer counts as an edit.
    const isProven = sum !== undefined && size <= limit;
    return !isProven && now.size === size && now.modified !== file.modified;
  });
  return edited?.file;
}
