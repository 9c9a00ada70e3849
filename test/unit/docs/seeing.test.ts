// Checks, and on request regenerates, the `plumpos mon` examples in the docs.
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { type MonView, monPicture } from '#runtime/commands/mon-picture.ts';
import type { NodeView } from '#runtime/model/member.ts';
import { SEEN_MEMBERS, SEEN_MOVES } from '../../helpers/seen-members.ts';

const VIEW: MonView = { kind: 'load', dead: true, totals: false, from: 0 };

function drawn(view: Partial<MonView>, rows: number): string {
  const data = { nodes: SEEN_MEMBERS as readonly NodeView[], moves: SEEN_MOVES };
  const lines = monPicture(data, { ...VIEW, ...view }, { columns: 76, rows });
  return lines.map((line) => `    ${line}`.trimEnd()).join('\n');
}

/** Checks that a page contains each picture as a block of its own. */
function containsPictures(page: string, pictures: readonly string[]): boolean {
  const file = new URL(`../../../${page}`, import.meta.url);
  let text = readFileSync(file, 'utf8');
  if (process.env['PLUMPOS_WRITE_DOCS'] === '1') {
    for (const picture of pictures) text = text.replace(blockLike(picture), () => picture);
    writeFileSync(file, text);
  }
  return pictures.every((picture) => text.includes(`\n\n${picture}\n`));
}

/** Matches the indented block that has the same title as the picture. */
function blockLike(picture: string): RegExp {
  const [title = ''] = picture.split(' (').map((part) => part.replace(/\W/g, '\\$&'));
  return new RegExp(`(?<=\\n\\n)${title} [^]*?(?=\\n(\\n(?! {4})|$))`);
}

test('the pictures in README.md and docs/seeing.md match what plumpos mon draws', (t) => {
  const hint = "regenerate them: PLUMPOS_WRITE_DOCS=1 ./plumpos test unit --match 'docs/seeing.md'";
  t.true(containsPictures('README.md', [drawn({}, 11)]), hint);
  t.true(containsPictures('docs/seeing.md', [drawn({}, 11), drawn({ kind: 'memory', totals: true }, 12)]), hint);
});
