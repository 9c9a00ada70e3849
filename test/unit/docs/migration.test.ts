// Checks, and on request regenerates, docs/migration.md.
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { migrationPage } from '../../helpers/migration-page.ts';
import { MIGRATION } from '../../helpers/migration-rows.ts';
import { testFinder } from '../../helpers/test-titles.ts';

const file = new URL('../../../docs/migration.md', import.meta.url);
const fileOf = testFinder();

test('docs/migration.md matches the rows it is generated from', (t) => {
  const page = migrationPage(MIGRATION, fileOf);
  if (process.env['PLUMPOS_WRITE_DOCS'] === '1') writeFileSync(file, page);
  const same = readFileSync(file, 'utf8') === page;
  t.true(same, "regenerate it: PLUMPOS_WRITE_DOCS=1 ./plumpos test unit --match 'docs/migration.md'");
});

test('every claim in docs/migration.md names an existing test', (t) => {
  for (const row of MIGRATION.flatMap(({ rows }) => rows)) {
    if (row.test !== undefined) t.not(fileOf(row.test), undefined, `there is no test '${row.test}'`);
    if (row.moves === 'no') t.not(row.test, undefined, `no test shows that this cannot migrate: ${row.what}`);
  }
  t.is(fileOf('the cantmove reason for a program with an elephant'), undefined);
});
