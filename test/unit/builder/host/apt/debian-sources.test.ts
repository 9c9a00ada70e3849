// Tests how the Debian archive is chosen from the environment and the host's apt sources.
import { writeFileSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import { debianKeys } from '#builder/host/apt/debian-keyring.ts';
import { debianSources, environmentSources } from '#builder/host/apt/debian-sources.ts';
import { folderWith } from '../../../../helpers/common/folder-with.ts';

test('the suite, mirror and keyring are taken from the environment', (t) => {
  const env = { PLUMPOS_SUITE: 'trixie', PLUMPOS_MIRROR: 'http://mirror.lan/debian', PLUMPOS_KEYRING: '/srv/our.gpg' };
  const [source] = environmentSources(env, 'bookworm');
  t.deepEqual(
    [source?.uri, source?.suites, source?.fields['Signed-By']],
    [env.PLUMPOS_MIRROR, ['trixie'], '/srv/our.gpg'],
  );
  const [own] = environmentSources({ ...env, PLUMPOS_SUITE: '' }, 'bookworm');
  t.deepEqual(own?.suites, ['bookworm']);
});

test('a mirror is also asked for updates, and the security archive is beside it unless it is given', (t) => {
  const companions = (mirror: string) =>
    debianSources({ suite: 'trixie', mirror })
      .slice(1)
      .map(({ uri, suites, optional }) => `${uri} ${suites.join(' ')}${optional ? '?' : ''}`);
  t.deepEqual(companions('http://a.lan/debian/'), [
    'http://a.lan/debian/ trixie-updates?',
    'http://a.lan/debian-security trixie-security?',
  ]);
  t.deepEqual(companions('http://a.lan'), ['http://a.lan trixie-updates?']);
  t.is(companions('http://a.lan,http://b.lan/fixes')[1], 'http://b.lan/fixes trixie-security');
  for (const mirror of ['MIRROR,SECURITY', 'a.lan/debian', 'http://a.lan,', 'http://a,http://b,http://c'])
    t.throws(() => companions(mirror), { code: 'PLUMP_CONFIG', message: /is not one URL/ }, mirror);
});

test("a vendor's archive with a Debian suite name is not mistaken for Debian", (t) => {
  const [code, list] = ['etc/apt/sources.list.d/code.sources', 'etc/apt/sources.list'];
  const root = folderWith(t, [code, list]);
  writeFileSync(`${root}/${code}`, 'Types: deb\nURIs: https://code.example/code\nSuites: stable\nComponents: main\n');
  const debian = [
    'deb http://mirror.lan/debian trixie main',
    'deb http://mirror.lan/debian-security trixie-security main',
  ];
  writeFileSync(`${root}/${list}`, `${debian.join('\n')}\n`);
  t.deepEqual(
    debianSources({ suite: 'bookworm' }, root).map(({ uri, suites }) => `${uri} ${suites.join(' ')}`),
    ['http://mirror.lan/debian bookworm bookworm-updates', 'http://mirror.lan/debian-security bookworm-security'],
  );
});

const VENDOR_FILE = 'etc/apt/sources.list.d/a-vendor.sources';
const MAIN_FILE = 'etc/apt/sources.list';
const VENDOR = 'Types: deb\nURIs: https://vendor.example/builds/debian\nSuites: trixie\nComponents: main\n';
const SIGNED_VENDOR = `${VENDOR}Signed-By: /etc/apt/keyrings/vendor.key\n`;
const DEBIAN = 'deb http://mirror.lan/debian trixie main\n';

/** The archive that is chosen on a machine with these files. */
function chosen(t: ExecutionContext, files: Readonly<Record<string, string>>): string | undefined {
  const root = folderWith(t, Object.keys(files));
  for (const [name, text] of Object.entries(files)) writeFileSync(`${root}/${name}`, text);
  return debianSources({ suite: 'trixie' }, root)[0]?.uri;
}

test("a vendor's archive that ends in /debian is recognised by its key or by its Release file", (t) => {
  t.is(chosen(t, { [VENDOR_FILE]: SIGNED_VENDOR, [MAIN_FILE]: DEBIAN }), 'http://mirror.lan/debian');
  const release = { 'var/lib/apt/lists/vendor.example_builds_debian_dists_trixie_InRelease': 'Origin: Vendor\n' };
  t.is(chosen(t, { [VENDOR_FILE]: VENDOR, [MAIN_FILE]: DEBIAN, ...release }), 'http://mirror.lan/debian');
});

test("a machine that has only vendor archives uses Debian's snapshot service", (t) => {
  const ubuntu = 'deb http://mirror.lan/ubuntu noble main\ndeb https://code.example/code stable main\n';
  t.regex(chosen(t, { [VENDOR_FILE]: SIGNED_VENDOR, [MAIN_FILE]: ubuntu }) ?? '', /^http:\/\/snapshot\.debian\.org\//);
});

test("the repository's keys count beside the machine's, but not beside those that the user names", (t) => {
  const keyring = 'usr/share/keyrings/debian-archive-keyring.gpg';
  const [bare, root] = [folderWith(t, []), folderWith(t, [keyring])];
  t.regex(debianSources({ suite: 'trixie' }, bare)[0]?.fields['Signed-By'] ?? '', /archive-keys\.asc$|BEGIN PGP/);
  t.is(debianKeys(root, '/own.asc'), `${root}/${keyring},/own.asc`);
  t.is(debianKeys(root, '/own.asc', `/${keyring}`), `/${keyring},/own.asc`);
  t.is(debianKeys(root, '/own.asc', '/etc/our.gpg'), '/etc/our.gpg');
  t.is(debianSources({ suite: 'trixie', keyring: '/our.gpg' }, root)[0]?.fields['Signed-By'], '/our.gpg');
});

test('keys are named by their path, as every apt accepts, unless apt would split that path', (t) => {
  const root = folderWith(t, ['keys.asc', 'my clone/keys.asc']);
  writeFileSync(`${root}/my clone/keys.asc`, '-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nkey\n');
  t.is(debianKeys(root, `${root}/keys.asc`), `${root}/keys.asc`);
  t.is(debianKeys(root, `${root}/my clone/keys.asc`), '\n -----BEGIN PGP PUBLIC KEY BLOCK-----\n .\n key');
});

test('a snapshot has its security archive beside it, and may be expired only if its date is past', (t) => {
  const sourcesAt = (date: string) =>
    debianSources({ suite: 'trixie', mirror: `https://s.lan/archive/debian/${date}` });
  t.is(sourcesAt('20260101T120000Z/').at(-1)?.uri, 'https://s.lan/archive/debian-security/20260101T120000Z');
  const checks = (date: string) => sourcesAt(date).map(({ fields }) => fields['Check-Valid-Until']);
  t.deepEqual(checks('20260101'), ['no', 'no', 'no']);
  t.deepEqual(checks('29990101T000000Z'), [undefined, undefined, undefined]);
});

test('a private copy of Debian with its own key is recognised by its Release file or its updates suite', (t) => {
  const copy = (suite: string) => `deb [signed-by=/etc/our.gpg] http://user:pw@apt.lan/our_copy/ ${suite} main\n`;
  const release = { 'var/lib/apt/lists/apt.lan_our%5fcopy_dists_trixie_Release': 'Origin: Debian\n' };
  t.regex(chosen(t, { [VENDOR_FILE]: VENDOR, [MAIN_FILE]: copy('trixie'), ...release }) ?? '', /our_copy/);
  t.regex(chosen(t, { [VENDOR_FILE]: VENDOR, [MAIN_FILE]: copy('trixie') + copy('trixie-updates') }) ?? '', /our_copy/);
});
