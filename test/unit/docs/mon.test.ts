// Checks, and on request regenerates, the `plumpos mon` example in the docs.
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { type MonView, monPicture } from '#runtime/tools/commands/mon/mon-picture.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { SEEN_MEMBERS, SEEN_MOVES } from '../../helpers/docs/seen-members.ts';

const VIEW: MonView = { kind: 'load', dead: true, totals: false, from: 0 };
const file = new URL('../../../docs/reference/watching.md', import.meta.url);
/** The indented block that starts with the title of the load bars. */
const BLOCK = /^ {4}Load \(.*\n(?:\n? {4}.*\n)*/m;

test('the picture in docs/reference/watching.md matches what plumpos mon draws', (t) => {
  const data = { nodes: SEEN_MEMBERS as readonly NodeView[], moves: SEEN_MOVES };
  const lines = monPicture(data, VIEW, { columns: 76, rows: 11 });
  const picture = lines.map((line) => `${`    ${line}`.trimEnd()}\n`).join('');
  if (process.env['PLUMPOS_WRITE_DOCS'] === '1') {
    const text = readFileSync(file, 'utf8').replace(BLOCK, () => picture);
    writeFileSync(file, text);
  }
  const hint = "regenerate it: PLUMPOS_WRITE_DOCS=1 ./plumpos test unit --match 'docs/reference/watching.md'";
  t.is(BLOCK.exec(readFileSync(file, 'utf8'))?.[0], picture, hint);
});
