// Tests listing the files of the medium for the manifest.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { listFiles } from '#builder/steps/records/manifest-files.ts';

test('the manifest includes the hidden files of the medium', (t) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  for (const file of ['.disk/info', 'plumpos/id', '.top']) {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), '');
  }
  t.deepEqual(listFiles(folder).toSorted(), ['.disk/info', '.top', 'plumpos/id']);
});
