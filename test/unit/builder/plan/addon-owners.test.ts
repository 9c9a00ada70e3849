// Tests how conflicts between add-ons and the base system are resolved.
import test from 'ava';
import type { TarEntry } from '#builder/formats/tar-entry.ts';
import { type BaseKind, type Layer, resolveOwners } from '#builder/plan/addon-owners.ts';

const base = new Map<string, BaseKind>([
  ['usr', 'folder'],
  ['usr/bin', 'folder'],
  ['usr/bin/ls', 'file'],
  ['bin', 'link'],
]);

function entry(path: string, kind: TarEntry['kind'] = 'file', target?: string): TarEntry {
  return { path, kind, mode: 0o644, uid: 0, gid: 0, mtime: 0, size: 0, ...(target === undefined ? {} : { target }) };
}

function layer(where: string, entries: readonly TarEntry[], replace = false): Layer {
  return { where, entries, replace };
}

test('directories are shared, and every other path has one owner', (t) => {
  const a = layer('a', [entry('usr', 'folder'), entry('usr/bin/a'), entry('opt', 'folder')]);
  const b = layer('b', [entry('opt', 'folder'), entry('opt/b')]);
  const owners = resolveOwners(base, [a, b]);
  t.deepEqual(owners.get('usr/bin/a'), [0, 1]);
  t.deepEqual(owners.get('opt/b'), [1, 1]);
  t.deepEqual(owners.get('opt'), [1, 0], 'the last layer decides the mode');
});

test('two owners of a path are an error that names both, unless the line says replace', (t) => {
  const a = layer('packages/list:1: a.tar.gz', [entry('opt/x')]);
  const b = (replace: boolean) => layer('packages/list:2: b.tar.gz', [entry('opt/x')], replace);
  const both = {
    code: 'PLUMP_PACKAGE',
    message: 'packages/list:2: b.tar.gz: opt/x is already owned by packages/list:1: a.tar.gz',
  };
  t.throws(() => resolveOwners(base, [a, b(false)]), both);
  t.deepEqual(resolveOwners(base, [a, b(true)]).get('opt/x'), [1, 0]);
  t.throws(() => resolveOwners(base, [layer('p', [entry('usr/bin/ls')])]), { message: /owned by the base system/ });
  t.deepEqual(resolveOwners(base, [layer('p', [entry('usr/bin/ls')], true)]).get('usr/bin/ls'), [0, 0]);
});

test('a path through a link of the base system, another tarball or the same tarball is rejected', (t) => {
  const link = layer('a', [entry('opt/to', 'link', '/etc')]);
  t.throws(() => resolveOwners(base, [layer('p', [entry('bin/tool')])]), {
    message: /passes through the link bin of the base/,
  });
  t.throws(() => resolveOwners(base, [link, layer('b', [entry('opt/to/passwd')])]), {
    message: /passes through the link opt\/to of a/,
  });
  t.throws(() => resolveOwners(base, [layer('a', [...link.entries, entry('opt/to/passwd')])]), {
    message: /passes through/,
  });
  const late = layer('a', [entry('opt/to/passwd'), entry('opt/to', 'link', '/etc')]);
  t.throws(() => resolveOwners(base, [late]), { code: 'PLUMP_PACKAGE' });
  const deep = layer('a', [entry('opt/to/deep/passwd'), entry('opt/to', 'link', '/etc')]);
  t.throws(() => resolveOwners(base, [deep]), { message: /passes through opt\/to, which is not a directory/ });
});

test('a file cannot replace a directory, or a directory a file, even with replace', (t) => {
  t.throws(() => resolveOwners(base, [layer('p', [entry('usr')], true)]), { message: /as a directory/ });
  t.throws(() => resolveOwners(base, [layer('p', [entry('usr/bin/ls', 'folder')], true)]), { message: /as a file/ });
});

test('within one tarball the later entry wins, and a hard link must follow its file', (t) => {
  t.deepEqual(resolveOwners(base, [layer('p', [entry('x'), entry('x')])]).get('x'), [0, 1]);
  t.notThrows(() => resolveOwners(base, [layer('p', [entry('x'), entry('y', 'hardlink', 'x')])]));
  t.throws(() => resolveOwners(base, [layer('p', [entry('y', 'hardlink', 'usr/bin/ls')])]), { message: /hard link/ });
  const linked = [entry('x'), entry('y', 'hardlink', 'x')];
  const later = layer('overlay', [entry('x')], true);
  t.throws(() => resolveOwners(base, [layer('p', linked), later]), {
    message: 'p: the hard link y loses its file x, which overlay replaces',
  });
  t.throws(() => resolveOwners(base, [layer('p', [...linked, entry('x')])]), { message: /loses its file/ });
  t.notThrows(() => resolveOwners(base, [layer('p', linked), layer('q', [entry('x'), entry('y')], true)]));
});
