// Finds the shell scripts that shellcheck must accept.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';

const SOURCES = ['plumpos', '.ci/*', '{builder,docs,node-runtime,rootfs,test}/**'];
const SHELL_SHEBANG = /^#![^\n]*\b(ba|da)?sh\b/;

/** Every shell script of the checkout, by extension or shebang, except those in unchecked-scripts.txt. */
export function scriptsToCheck(root: string): readonly string[] {
  const unchecked = new Set(readFileSync(path.join(import.meta.dirname, 'unchecked-scripts.txt'), 'utf8').split('\n'));
  const isScript = (file: string) =>
    file.endsWith('.sh') ||
    (path.extname(file) === '' && SHELL_SHEBANG.test(readFileSync(path.join(root, file), 'latin1')));
  return globSync(SOURCES, { cwd: root, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(root, path.join(entry.parentPath, entry.name)))
    .filter((file) => !unchecked.has(file) && isScript(file))
    .toSorted();
}
