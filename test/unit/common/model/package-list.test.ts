// Tests the parser of packages/list.
import test from 'ava';
import { parsePackageList } from '#runtime/common/model/image/package-list.ts';

const sum = 'ab'.repeat(32);

test('both prefixes, hashes, replace, comments and blank lines are parsed in line order', (t) => {
  const list = `# add-ons\n\n/cdrom/packages/openssl.tar.gz\r\ncdrom:sub/vim.tar.xz sha256:${sum.toUpperCase()} replace # why\n  cdrom:z.tzst replace\n`;
  t.deepEqual(parsePackageList(list, 'packages/list'), [
    { file: 'openssl.tar.gz', replace: false, line: 3 },
    { file: 'sub/vim.tar.xz', replace: true, line: 4, sha256: sum },
    { file: 'z.tzst', replace: true, line: 5 },
  ]);
  t.deepEqual(parsePackageList('', 'packages/list'), []);
});

test('an invalid line is reported with the list, the line number and the cause', (t) => {
  const rejects = (line: string, message: RegExp) =>
    t.throws(() => parsePackageList(`# one\n${line}\n`, 'packages/list'), { code: 'PLUMP_PACKAGE', message }, line);
  t.like(
    t.throws(() => parsePackageList('openssl.tar.gz', 'l')),
    { hint: 'write cdrom:openssl.tar.gz' },
  );
  rejects('openssl.tar.gz', /^packages\/list:2: 'openssl.tar.gz' does not start with cdrom:/);
  rejects('/usr/packages/a.tar.gz', /does not start with cdrom:/);
  rejects('cdrom:../a.tar.gz', /is outside the packages directory/);
  rejects('cdrom:/etc/a.tar.gz', /is outside the packages directory/);
  rejects('cdrom:~/a.tar.gz', /is outside the packages directory/);
  rejects('cdrom:', /the name of the tarball is missing/);
  rejects('cdrom:sub\\a.tar.gz', /contains a backslash/);
  rejects('cdrom:a.tgz cdrom:b.tgz', /'cdrom:b.tgz' is an invalid or repeated option/);
  rejects('cdrom:a.tar.gz sha256:12', /'sha256:12' is an invalid or repeated option/);
  rejects('cdrom:a.tar.gz overwrite', /'overwrite' is an invalid or repeated option/);
  rejects('cdrom:a.tar.gz replace replace', /'replace' is an invalid or repeated option/);
  t.throws(() => parsePackageList('cdrom:a.tgz\ncdrom:b.tgz\ncdrom:./a.tgz', 'l'), {
    message: 'l:3: a.tgz is already listed on line 1',
  });
});

test('a name may have spaces, quotes, a leading ./ and any extension', (t) => {
  const names = {
    'cdrom:./a.tar.gz': 'a.tar.gz',
    'cdrom: sub//a.tar': 'sub/a.tar',
    'cdrom:my tools.tar.gz': 'my tools.tar.gz',
    'cdrom:"a.tar.gz (1)"': 'a.tar.gz (1)',
    '\ufeffcdrom:my download': 'my download',
  };
  for (const [line, file] of Object.entries(names))
    t.deepEqual(parsePackageList(`${line} replace`, 'l'), [{ file, replace: true, line: 1 }], line);
});

test('a list may name 1000 tarballs and no more', (t) => {
  const list = (length: number) => Array.from({ length }, (_, i) => `cdrom:${i}.tgz`).join('\r');
  t.is(parsePackageList(list(1000), 'l').length, 1000);
  t.throws(() => parsePackageList(list(1001), 'l'), { message: 'l:1001: the list has more than 1000 tarballs' });
});
