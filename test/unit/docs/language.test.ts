// The repository explains itself: it cites no private notes, and each source file states its purpose.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';

const root = path.resolve(import.meta.dirname, '../../..');
const filesOf = (...globs: string[]) =>
  globSync(globs, { cwd: root, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(root, path.join(entry.parentPath, entry.name)));
const textOf = (file: string) => readFileSync(path.join(root, file), 'utf8');

test('no file cites a document outside the repository, or names a limit other than with MAX or MIN', (t) => {
  const banned = /\b(MOST|LEAST)_[A-Z]|evidence [fr]\d|\b[fr]\d+ (step \d|§)|\bDESIG[N]\b/;
  const files = filesOf('*.md', '{builder,docs,node-runtime,rootfs,test}/**');
  t.deepEqual(
    files.filter((file) => banned.test(textOf(file))),
    [],
  );
});

test('every source file opens with a comment on its purpose', (t) => {
  const files = filesOf('{builder,node-runtime}/**/*.{ts,c,h}');
  t.deepEqual(
    files.filter((file) => !/^\/[/*]/.test(textOf(file))),
    [],
  );
});
