// The manual stays short enough to read, and the README leads to each of its pages.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';

const root = path.resolve(import.meta.dirname, '../../..');
const REFERENCES = ['docs/api.md', 'docs/commands.md'];
const textOf = (page: string) => readFileSync(path.join(root, page), 'utf8');

const BUDGETS = [
  { pages: 'README.md', maxWords: 900 },
  { pages: 'docs/*.md', maxWords: 25_000 },
  { pages: 'docs/internals/*.md', maxWords: 12_000 },
];

for (const { pages, maxWords } of BUDGETS) {
  test(`${pages} has at most ${maxWords} words, as wc counts them`, (t) => {
    const texts = globSync(pages, { cwd: root, exclude: REFERENCES }).map(textOf);
    const words = texts.join('\n').match(/\S+/g)?.length ?? 0;
    t.true(words > 0 && words <= maxWords, `${words} words`);
  });
}

test('the README links to every page of the manual', (t) => {
  const readme = textOf('README.md');
  t.deepEqual(
    globSync('docs/*.md', { cwd: root }).filter((page) => !readme.includes(`](${page})`)),
    [],
  );
});
