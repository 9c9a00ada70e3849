// Tests how rootfs/packages.json is adapted to a Debian suite.
import path from 'node:path';
import test from 'ava';
import { readImagePackages } from '#builder/plan/image-packages.ts';

const rootfs = path.resolve(import.meta.dirname, '../../../../rootfs');

test('the default suite is Debian 13, whose programs are all below /usr', (t) => {
  const { suite, programs } = readImagePackages(rootfs);
  t.is(suite, 'trixie');
  const files = Object.values(programs).flatMap((paths) => Object.keys(paths));
  t.true(files.every((file) => file.startsWith('usr/')));
});

test('Debian 12 gets its own package names and paths, and the same programs', (t) => {
  const { suite, programs, libraries, licences } = readImagePackages(rootfs, 'bookworm');
  t.is(suite, 'bookworm');
  t.deepEqual(Object.keys(programs), Object.keys(readImagePackages(rootfs).programs));
  t.deepEqual(programs['tar'], { 'bin/tar': 'usr/bin/tar' });
  t.true(libraries.includes('libgnutls30') && licences.includes('gcc-12-base'));
  t.false(libraries.some((name) => name.endsWith('t64') || name === 'libzstd1'));
});
