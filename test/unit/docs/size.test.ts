// The manual stays short enough to read, and the README leads to each of its pages.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';

const root = path.resolve(import.meta.dirname, '../../..');
const REFERENCES = ['docs/reference/api.md', 'docs/reference/commands.md'];
const textOf = (page: string) => readFileSync(path.join(root, page), 'utf8');

const GENERATED = /<!-- generated[^]*?<!-- end -->/g;

const BUDGETS = [
  { pages: 'README.md', maxWords: 900 },
  { pages: 'docs/{guide,reference}/*.md', maxWords: 3000 },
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

test('the guide has at most 10,000 words', (t) => {
  const words = globSync('docs/guide/*.md', { cwd: root }).flatMap((page) => textOf(page).match(/\S+/g) ?? []).length;
  t.true(words > 0 && words <= 10_000, `it has ${words}`);
});

for (const [index, pages] of Object.entries({
  'README.md': 'docs/guide',
  'docs/reference/README.md': 'docs/reference',
}))
  test(`${index} links to every page in ${pages}`, (t) => {
    const links = globSync(`${pages}/*.md`, { cwd: root, exclude: [index] }).map((page) =>
      path.relative(path.dirname(index), page),
    );
    t.not(links.length, 0);
    t.deepEqual(
      links.filter((link) => !textOf(index).includes(`](${link})`)),
      [],
    );
  });
