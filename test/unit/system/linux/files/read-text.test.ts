// Reading kernel files as byte strings.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { readText } from '#runtime/system/linux/files/read-text.ts';

test('readText returns the exact bytes in any encoding, and an empty string for a missing file', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, 'file');
  t.is(readText(file), '');
  for (const bytes of ['plain\0\n', 'm\xc3\xa9moire', 'm\xe9moire', '\xef\xbb\xbfmarked']) {
    writeFileSync(file, bytes, 'latin1');
    t.is(readText(file), bytes);
  }
});
