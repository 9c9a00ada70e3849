// The modules of homefs form layers, and what a host has cached has one writer. A module is a .c file and its header.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';

const root = path.resolve(import.meta.dirname, '../../../../node-runtime/jobs/homefs');
const files = globSync('**/*.{c,h}', { cwd: root }).toSorted();
const moduleOf = (file: string) => file.slice(0, -'.c'.length);
const partOf = (module: string) => (module.includes('/') ? module.slice(0, module.indexOf('/')) : 'top');
const codeOf = (file: string) => readFileSync(path.join(root, file), 'utf8').replaceAll(/\/\*[^]*?\*\//g, '');
const captures = (file: string, pattern: RegExp) => [...codeOf(file).matchAll(pattern)].map((match) => match[1] ?? '');
const filesWith = (pattern: RegExp) => files.filter((file) => pattern.test(codeOf(file)));

/** Each pair of modules of which one includes the other, by a relative path or through the include path. */
function includes(): { from: string; to: string }[] {
  return files.flatMap((file) =>
    captures(file, /^#include "(.+)"/gm)
      .flatMap((header) => [path.join(path.dirname(file), header), path.relative('jobs/homefs', header)])
      .filter((header) => files.includes(header) && moduleOf(header) !== moduleOf(file))
      .map((header) => ({ from: moduleOf(file), to: moduleOf(header) })),
  );
}

test('the modules of homefs do not include each other in a cycle', (t) => {
  const edges = includes();
  const visited = new Set<string>();
  const cycles: string[] = [];
  const visit = (module: string, above: readonly string[]): void => {
    if (above.includes(module)) cycles.push([...above.slice(above.indexOf(module)), module].join(' -> '));
    if (visited.has(module)) return;
    visited.add(module);
    for (const { from, to } of edges) if (from === module) visit(to, [...above, module]);
  };
  visit('main', []);
  t.deepEqual(cycles, []);
  t.deepEqual([...visited].toSorted(), [...new Set(files.map(moduleOf))].toSorted());
});

test('the client and the server of homefs share only the top directory, and the share server uses the server', (t) => {
  const uses = includes()
    .filter(({ from, to }) => from !== 'main' && partOf(from) !== partOf(to))
    .map(({ from, to }) => `${partOf(from)} -> ${partOf(to)}`);
  t.deepEqual([...new Set(uses)].toSorted(), [
    'client -> top',
    'server -> top',
    'share -> server',
    'share -> top',
    'undo -> top',
  ]);
});

test('a module of homefs declares only its own functions, so that the includes show every call', (t) => {
  for (const file of files) {
    const source = `${moduleOf(file)}.c`;
    const defined = files.includes(source) ? captures(source, /^\w[\w *]*\b(\w+)\([^;{]*\n\{/gm) : [];
    const declared = captures(file, /^(?!static|typedef)\w[\w *]*\b(\w+)\([^;{]*;/gm);
    const foreign = declared.filter((name) => !defined.includes(name));
    t.deepEqual(foreign, [], file);
  }
});

test('only host-cache.c has write access to what a host has cached of a node', (t) => {
  const writable = /(?<!const )struct (host_cache|cached_contents) \*|->cache = /;
  t.deepEqual(filesWith(writable), ['server/cache/host-cache.c']);
});

test('only names.c changes the state of a name that a host has cached', (t) => {
  const assignment = /->(lease|is_displaced|is_superseded|serial)( [-+|&^]?=\s|\+\+|--)/;
  t.deepEqual(filesWith(assignment), ['server/cache/names.c']);
});
