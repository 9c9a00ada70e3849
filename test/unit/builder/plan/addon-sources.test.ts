// Tests how the add-on lists and the overlay are found.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { findAddons } from '#builder/plan/addon-sources.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';

test('a missing or empty list gives no add-ons', (t) => {
  const none = { tarballs: [], overlay: undefined, list: '', warnings: [] };
  t.deepEqual(findAddons(folderWith(t, ['packages/README.md']), undefined, undefined), none);
  t.deepEqual(findAddons(folderWith(t, []), undefined, undefined), none);
  t.deepEqual(findAddons(folderWith(t, ['packages/list']), undefined, undefined), none);
});

test('add-ons that would otherwise be ignored silently are an error', (t) => {
  const rejects = (code: string, message: RegExp, files: readonly string[], packages?: string, overlay?: string) =>
    t.throws(() => findAddons(folderWith(t, files), packages, overlay), { code, message });
  rejects('PLUMP_PACKAGE', /mine has no list/, ['mine/a.tar.gz'], 'mine');
  rejects('PLUMP_PACKAGE', /mine has no list/, ['mine/README'], 'mine');
  rejects('PLUMP_PACKAGE', /packages has no list/, ['packages/a.txz']);
  rejects('PLUMP_PACKAGE', /packages\/list is not a file/, ['packages/list/a.txz']);
  rejects('PLUMP_INPUT', /overlay is not a directory/, ['overlay']);
  rejects('PLUMP_INPUT', /no directory \S+nowhere/, [], undefined, 'nowhere');
});

test('a list in UTF-16 is read, and a list above 1 MiB is rejected', (t) => {
  const cwd = folderWith(t, ['packages/a.tgz']);
  writeFileSync(path.join(cwd, 'packages/list'), '\ufeffcdrom:a.tgz\r\n', 'utf16le');
  t.like(findAddons(cwd, undefined, undefined), { list: 'cdrom:a.tgz\n', tarballs: [{ file: 'a.tgz' }] });
  writeFileSync(path.join(cwd, 'packages/list'), '#'.repeat(2 ** 20 + 1));
  t.throws(() => findAddons(cwd, undefined, undefined), { message: /list is larger than the limit of 1 MiB/ });
});

test('a tarball that its list does not name gets a warning, unless its line is commented out', (t) => {
  const cwd = folderWith(
    t,
    ['first', 'second', 'off'].map((name) => `rootdisk/packages/${name}.tar.gz`),
  );
  writeFileSync(path.join(cwd, 'rootdisk/packages/list'), '/cdrom/packages/first.tar.gz\n#cdrom:off.tar.gz\n');
  t.deepEqual(findAddons(cwd, undefined, undefined).warnings, [
    'rootdisk/packages/list does not name second.tar.gz, which is left out; to install a tarball, add a line such as cdrom:second.tar.gz',
  ]);
});
