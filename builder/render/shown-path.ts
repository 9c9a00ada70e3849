// Formats paths for the commands that the builder prints.
import path from 'node:path';

/** Returns a relative path if the file is below `cwd`, and quotes the result for the shell if necessary. */
export function shownPath(file: string, cwd: string): string {
  const relative = path.relative(cwd, file);
  const shown = relative === '..' || relative.startsWith('../') ? file : relative || '.';
  return /^[\w@%+:,./-]+$/.test(shown) ? shown : `'${shown.replaceAll("'", String.raw`'\''`)}'`;
}
