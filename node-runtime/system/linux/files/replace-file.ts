// Replaces a file atomically.
import { renameSync, rmSync, writeFileSync } from 'node:fs';

/** Writes a temporary file and renames it, so that a reader sees either the whole old text or the whole new text. */
export function replaceFile(file: string, text: string, mode = 0o666): void {
  try {
    writeFileSync(`${file}.new`, text, { mode });
    renameSync(`${file}.new`, file);
  } catch (error) {
    // On a full disk, a partial file would use up the remaining space.
    rmSync(`${file}.new`, { force: true });
    throw error;
  }
}
