// The manual stays short enough to read, and the README leads to each of its pages.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';

const root = path.resolve(import.meta.dirname, '../../..');
const REFERENCES = ['docs/api.md', 'docs/commands.md'];
const textOf = (page: string) => readFileSync(path.join(root, page), 'utf8');

const GENERATED = /<!-- generated[^]*?<!-- end -->/g;

const BUDGETS = [
  { pages: 'README.md', maxWords: 900 },
  { pages: 'docs/*.md', maxWords: 3000 },
  { pages: 'docs/internals/*.md', maxWords: 3000 },
];

for (const { pages, maxWords } of BUDGETS) {
  test(`each page of ${pages} has at most ${maxWords} written words, as wc counts them`, (t) => {
    for (const page of globSync(pages, { cwd: root, exclude: REFERENCES })) {
      const words = textOf(page).replace(GENERATED, '').match(/\S+/g)?.length ?? 0;
      t.true(words > 0 && words <= maxWords, `${page} has ${words} words`);
    }
  });
}

test('the README links to every page of the manual', (t) => {
  const readme = textOf('README.md');
  t.deepEqual(
    globSync('docs/*.md', { cwd: root }).filter((page) => !readme.includes(`](${page})`)),
    [],
  );
});
