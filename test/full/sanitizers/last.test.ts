// Runs after the integration tests of this part. A program may have aborted without a test noticing it.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { REPORTS_DIRECTORY, sanitizerReports } from '../../helpers/system/sanitizer-settings.ts';

test('no sanitizer has reported an error', (t) => {
  const reports = sanitizerReports().map((name) => readFileSync(path.join(REPORTS_DIRECTORY, name), 'utf8'));
  t.is(reports.join('\n'), '');
});
