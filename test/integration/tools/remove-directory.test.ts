// Tests that `plumpos leave` never deletes files through a leftover mount.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { removeDirectory } from '#runtime/tools/head/remove-directory.ts';

test('leaving deletes nothing through a mount that a killed agent left', (t) => {
  const base = mkdtempSync(path.join(tmpdir(), 'plumpos-leave-'));
  t.teardown(() => rmSync(base, { recursive: true, force: true }));
  const [kept, ours] = [path.join(base, 'root'), path.join(base, 'run')];
  mkdirSync(kept);
  writeFileSync(path.join(kept, 'precious'), 'yes');
  mkdirSync(path.join(ours, 'export/1000'), { recursive: true });
  execFileSync('mount', ['--bind', kept, path.join(ours, 'export/1000')]);
  removeDirectory(ours);
  t.false(existsSync(ours));
  t.true(existsSync(path.join(kept, 'precious')));
});
