// Guesses which directories hold installed software. They only choose a suggestion, and change no rule.

/**
 * One of these entries marks the top of a conda environment, a Python environment, or an unpacked Blender. Without
 * them, a batch could suggest a weaker rule for a directory of data.
 */
const MARKERS = ['conda-meta', 'pyvenv.cfg', 'blender-launcher'];
const LIBRARY_NAMES = new Set(['site-packages', 'node_modules']);
/** Each package in a library of R has this file. */
const R_PACKAGE_MARKER = 'Meta/package.rds';

/**
 * Returns the innermost environment that contains the file, or else the outermost library.
 * @param file an absolute path
 */
export function installationOf(file: string, exists: (path: string) => boolean): string | undefined {
  const names = file.split('/');
  const directories = names.map((_, count) => names.slice(0, count).join('/')).slice(2);
  const environment = directories.findLast((directory) => MARKERS.some((name) => exists(`${directory}/${name}`)));
  const isLibrary = (directory: string, index: number) =>
    LIBRARY_NAMES.has(names[index + 1] ?? '') || exists(`${directory}/${names[index + 2]}/${R_PACKAGE_MARKER}`);
  return environment ?? directories.find(isLibrary);
}

/** Python writes its bytecode beside the modules. Taken for results, it would prevent every first suggestion. */
export function isInterpreterCache(name: string): boolean {
  return name === '__pycache__';
}
