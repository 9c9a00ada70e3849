// Runs `plumpos build` with invalid add-ons and checks that it fails with the cause and changes nothing.
import { gzipSync, zstdCompressSync } from 'node:zlib';
import test from 'ava';
import { type Entry, makeTar } from '../helpers/builder/tarballs.ts';
import { refuses, Workplace } from '../helpers/builder/workplace.ts';

const place = new Workplace();
test.after.always(() => place[Symbol.dispose]());

/** Writes a tarball with these entries into packages/. */
async function tarball(name: string, entries: readonly Entry[]): Promise<void> {
  place.write(`packages/${name}`, gzipSync(await makeTar(entries)));
}

/** Asserts that a list with these lines is rejected with this message. */
async function refused(t: Parameters<typeof refuses>[0], lines: readonly string[], message: RegExp): Promise<void> {
  place.write('packages/list', `# mine\n\n${lines.join('\n')}\n`);
  await refuses(t, place, (at) => at.run('build'), { status: 78, code: 'PLUMP_PACKAGE', message });
}

const file = (name: string): Entry => ({ name, text: 'content' });

test.serial('a line with a missing tarball, invalid syntax or a wrong hash is rejected', async (t) => {
  await refused(t, ['cdrom:gone.tar.gz'], /packages\/list:3: there is no \S*\/packages\/gone\.tar\.gz/);
  await refused(t, ['openssl.tar.gz'], /packages\/list:3: 'openssl\.tar\.gz' does not start with cdrom:/);
  await refused(t, ['cdrom:../x.tar.gz'], /packages\/list:3: '\.\.\/x\.tar\.gz' is outside the packages directory/);
  await tarball('good.tar.gz', [file('opt/a')]);
  await refused(
    t,
    [`cdrom:good.tar.gz sha256:${'0'.repeat(64)}`],
    /packages\/list:3: good\.tar\.gz has sha256 [0-9a-f]{64}, not/,
  );
  await refused(t, ['cdrom:good.tar.gz twice'], /packages\/list:3: 'twice' is an invalid or repeated option/);
});

/** Tarballs that must be rejected: a description, the entries and the expected message. */
const UNSAFE_TARBALLS: readonly (readonly [string, readonly Entry[], RegExp])[] = [
  ['leaves the root with ..', [file('../etc/passwd')], /evil\.tar\.gz: \.\.\/etc\/passwd climbs out of the root/],
  ['has an absolute path', [file('/etc/passwd')], /evil\.tar\.gz: \/etc\/passwd is an absolute path/],
  [
    'has a path through its own link',
    [{ name: 'opt/way', type: 'symlink', linkname: '/etc' }, file('opt/way/passwd')],
    /evil\.tar\.gz: opt\/way\/passwd passes through the link opt\/way/,
  ],
  [
    'has a path through a link of the base system',
    [file('var/run/pid')],
    /evil\.tar\.gz: var\/run\/pid passes through the link var\/run of the base/,
  ],
  [
    'has a device',
    [{ name: 'dev/sda', type: 'block-device', devmajor: 8, devminor: 0 }],
    /evil\.tar\.gz: dev\/sda is a block-device/,
  ],
  [
    'overwrites a file of the base system',
    [file('usr/bin/plumpos')],
    /usr\/bin\/plumpos is already owned by the base system/,
  ],
];

for (const [what, entries, message] of UNSAFE_TARBALLS) {
  test.serial(`a tarball that ${what} is rejected`, async (t) => {
    await tarball('evil.tar.gz', entries);
    await refused(t, ['/cdrom/packages/evil.tar.gz'], message);
  });
}

test.serial('two tarballs with the same path are rejected, even from different lists', async (t) => {
  await tarball('one.tar.gz', [file('opt/a'), file('opt/same')]);
  place.write('rootdisk/packages/two.tar.zst', zstdCompressSync(await makeTar([file('opt/b'), file('opt/same')])));
  place.write('rootdisk/packages/list', '/cdrom/packages/two.tar.zst\n');
  await refused(
    t,
    ['cdrom:one.tar.gz'],
    /rootdisk\/packages\/list:1: two\.tar\.zst: opt\/same is already owned by packages\/list:3: one\.tar\.gz[^]*'replace'/,
  );
  place.write('rootdisk/packages/list', '');
});

test.serial('a truncated tarball and a file that is not an archive are rejected', async (t) => {
  const random = Buffer.from(Array.from({ length: 60_000 }, (_, i) => (i * i * 31 + (i >> 3)) & 255));
  const tar = await makeTar([{ name: 'opt/big', text: random.toString('base64') }]);
  const packed = gzipSync(tar);
  place.write('packages/short.tar.gz', packed.subarray(0, packed.length - 5000));
  place.write('packages/text.tar.xz', 'not packed at all');
  for (const name of ['short.tar.gz', 'text.tar.xz'])
    await refused(t, [`cdrom:${name}`], new RegExp(`packages/list:3: ${name} is damaged or not a tarball`));
});
