// Removes a file that may be missing.
import { unlinkSync } from 'node:fs';

/** Unlike `rmSync`, this needs a single system call. @throws Error as unlinkSync does */
export function removeFile(file: string): void {
  try {
    unlinkSync(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}
