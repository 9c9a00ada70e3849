// Recognises a file system or a quota without free space.
import { closeSync, constants, openSync, statfsSync, writeFileSync } from 'node:fs';

const O_TMPFILE = 0o20_200_000;
const PROBE_BYTES = 2 ** 15;
const SQLITE_FULL = 13;

/** Whether the error, or one of its causes, is a write that has failed for space. */
export function lacksSpace(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { code, errcode } = error as { code?: string; errcode?: number };
  return code === 'ENOSPC' || code === 'EDQUOT' || errcode === SQLITE_FULL || lacksSpace(error.cause);
}

/** Writes a file without a name, because statfs(2) shows no quota. A missing or read-only directory is not full. */
function isFull(directory: string): boolean {
  using cleanUp = new DisposableStack();
  try {
    const fd = cleanUp.adopt(openSync(directory, O_TMPFILE | constants.O_WRONLY, 0o600), closeSync);
    writeFileSync(fd, Buffer.alloc(PROBE_BYTES));
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOTSUP' ? hasNoFreeBlock(directory) : lacksSpace(error);
  }
}

/** Says which of the directories is full, if one is. */
export function fullDiskAmong(directories: readonly string[]): string | undefined {
  const full = directories.find(isFull);
  return full === undefined ? undefined : `the disk of ${full} is full`;
}

function hasNoFreeBlock(directory: string): boolean {
  try {
    const { blocks, bavail } = statfsSync(directory);
    return blocks > 0 && bavail === 0;
  } catch {
    return false;
  }
}
