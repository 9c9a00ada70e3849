import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import test from 'ava';
import { pathsFrom, findUntrustedPath } from '#runtime/common/base/trusted-path.ts';

const STRANGER = 61_001;

test('root distrusts a path that another user can change, but not a sticky directory', (t) => {
  if (process.getuid?.() !== 0) return t.is(findUntrustedPath(['/tmp']), undefined, 'only root is protected');
  const folder = mkdtempSync(path.join(tmpdir(), 'plumpos-trust-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const file = path.join(folder, 'final/head');
  mkdirSync(path.dirname(file));
  writeFileSync(file, '');
  const paths = pathsFrom(folder, file);
  t.deepEqual(paths, [folder, path.dirname(file), file]);
  t.is(findUntrustedPath(paths), undefined);
  chmodSync(folder, 0o777);
  t.is(findUntrustedPath(paths), folder);
  chmodSync(folder, 0o1777);
  t.is(findUntrustedPath(paths), undefined);
  chownSync(path.dirname(file), STRANGER, STRANGER);
  t.is(findUntrustedPath(paths), path.dirname(file));
  chownSync(path.dirname(file), 0, STRANGER);
  chmodSync(path.dirname(file), 0o775);
  t.is(findUntrustedPath(paths), path.dirname(file), 'writable by an untrusted group');
  return undefined;
});
