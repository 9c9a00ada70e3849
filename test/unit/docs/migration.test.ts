// Checks, and on request regenerates, the tables of what can migrate.
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { MIGRATION } from '../../helpers/docs/migration-rows.ts';
import { limitsTables, openMosixTable } from '../../helpers/docs/migration-tables.ts';
import { testFinder } from '../../helpers/docs/test-titles.ts';

const GENERATED = /(?<=<!-- generated from test\/helpers\/docs\/migration-rows\.ts -->\n)[^]*?(?=<!-- end -->)/;
const TABLES = { 'docs/reference/what-can-migrate.md': limitsTables, 'docs/reference/openmosix.md': openMosixTable };

for (const [page, render] of Object.entries(TABLES)) {
  test(`${page} matches the rows that its tables are generated from`, (t) => {
    const file = new URL(`../../../${page}`, import.meta.url);
    const tables = `\n${render(MIGRATION)}\n\n`;
    const read = () => readFileSync(file, 'utf8');
    if (process.env['PLUMPOS_WRITE_DOCS'] === '1') {
      const text = read().replace(GENERATED, () => tables);
      writeFileSync(file, text);
    }
    const same = GENERATED.exec(read())?.[0] === tables;
    t.true(same, `regenerate it: PLUMPOS_WRITE_DOCS=1 ./plumpos test unit --match '${page}'`);
  });
}

test('every claim about what can migrate names an existing test', (t) => {
  const fileOf = testFinder();
  for (const row of MIGRATION.flatMap(({ rows }) => rows)) {
    if (row.test !== undefined) t.not(fileOf(row.test), undefined, `there is no test '${row.test}'`);
    if (row.obstacle) t.not(row.test, undefined, `no test shows that this cannot migrate: ${row.what}`);
  }
  t.is(fileOf('the cantmove reason for a program with an elephant'), undefined);
});
