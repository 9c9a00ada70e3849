import { readFileSync } from 'node:fs';
import test from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { knownError } from '#runtime/common/base/known-error.ts';

test('a missing file or a directory in its place is an input error', (t) => {
  for (const file of ['/no/such/file', '/']) {
    const thrown = t.throws(() => readFileSync(file));
    const error = knownError(thrown);
    t.true(error instanceof PlumpError);
    t.is((error as PlumpError).code, 'PLUMP_INPUT');
  }
});
