// Finds the C files that clang-format and clang-tidy must accept.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** Every C source and header of the checkout, except those in unchecked-c-files.txt. */
export function cFilesToCheck(root: string): readonly string[] {
  const unchecked = new Set(readFileSync(path.join(import.meta.dirname, 'unchecked-c-files.txt'), 'utf8').split('\n'));
  return globSync('{builder,docs,node-runtime,rootfs,test}/**/*.{c,h}', { cwd: root })
    .filter((file) => !unchecked.has(file))
    .toSorted();
}
