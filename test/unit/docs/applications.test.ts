// Checks, and on request regenerates, the table of tested applications.
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import type { Application } from '../../helpers/applications/application.ts';
import { MEDIA } from '../../helpers/applications/media.ts';
import { MOLECULAR } from '../../helpers/applications/molecular.ts';
import { NUMERIC } from '../../helpers/applications/numeric.ts';
import { TOOLS } from '../../helpers/applications/tools.ts';

const PAGE = 'docs/reference/applications.md';
const GENERATED = /(?<=<!-- generated from test\/helpers\/applications -->\n)[^]*?(?=<!-- end -->)/;
const HEADER = '| Application | Work | Runs | Sweep | Moves | Saved | Captured |\n|---|---|---|---|---|---|---|';

function rowOf({ name, work, cannotMove, cannotCapture }: Application): string {
  const outcomes = [cannotMove, cannotMove, cannotCapture].map((why) => (why ? `**No:** ${why.summary}` : 'Yes'));
  return `| ${name} | ${work} | Yes | Yes | ${outcomes.join(' | ')} |`;
}

test(`${PAGE} matches the outcomes that the tests of the applications expect`, (t) => {
  const file = new URL(`../../../${PAGE}`, import.meta.url);
  const table = `\n${HEADER}\n${[...MEDIA, ...MOLECULAR, ...NUMERIC, ...TOOLS].map(rowOf).join('\n')}\n\n`;
  const read = () => readFileSync(file, 'utf8');
  if (process.env['PLUMPOS_WRITE_DOCS'] === '1') {
    const text = read().replace(GENERATED, () => table);
    writeFileSync(file, text);
  }
  const same = GENERATED.exec(read())?.[0] === table;
  t.true(same, `regenerate it: PLUMPOS_WRITE_DOCS=1 ./plumpos test unit --match '${PAGE}'`);
});
