import { globSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { withCurrentPackages } from '#builder/host/apt/moving-archive.ts';
import { withChangedByte } from '../../helpers/builder/snapshot-stand-in.ts';
import { daysAgo, newKey, openArchive } from '../../helpers/builder/small-archive.ts';

const CHANGES = [
  ['index', /InRelease$/, 'Architectures: amd6'],
  ['package list', /Packages$/, 'Maintainer: '],
  ['package', /\.deb$/, 'debian-binary   '],
];

for (const reader of ['apt', 'the first fetch']) {
  for (const [what, name, after] of CHANGES)
    test.serial(`${reader} refuses a changed ${what}`, async (t) => {
      const { standIn, publish, readers, version } = await openArchive(t);
      await publish('1');
      standIn.tamper = (file, content) => (name.test(file) ? withChangedByte(content, after) : content);
      const error = await t.throwsAsync(readers[reader](standIn.mirrorAt(daysAgo(0))), { code: 'PLUMP_FETCH' });
      t.regex(`${error.message} ${error.hint}`, /no valid signature|does not match (the|its) signed index/);
      t.is(version(), undefined);
    });

  test.serial(`${reader} refuses an index that another key has signed`, async (t) => {
    const { standIn, publish, readers } = await openArchive(t);
    await publish('1', { signer: await newKey() });
    const error = await t.throwsAsync(readers[reader](standIn.mirrorAt(daysAgo(0))), { code: 'PLUMP_FETCH' });
    t.regex(error.hint, /PLUMPOS_KEYRING/);
  });

  test.serial(`${reader} accepts an expired index only for a date that the user has named`, async (t) => {
    const { standIn, publish, readers, version } = await openArchive(t);
    await publish('1', { age: 30 });
    await publish('1', { archive: 'debian-security', suite: 'trixie-security', age: 30 });
    process.env.http_proxy = standIn.origin;
    await t.throwsAsync(readers[reader](undefined), { code: 'PLUMP_FETCH', message: /expired/ });
    delete process.env.http_proxy;
    await readers[reader](standIn.mirrorAt(daysAgo(30)));
    t.is(version(), '1');
  });
}

test.serial('the first fetch refuses the signed index of another suite', async (t) => {
  const { standIn, publish, readers } = await openArchive(t);
  await publish('1', { codename: 'bookworm' });
  await t.throwsAsync(readers['the first fetch'](standIn.mirrorAt(daysAgo(0))), { message: /index of bookworm/ });
});

test.serial(
  "without a mirror, today's snapshot is used with its security updates, and a mirror is advised",
  async (t) => {
    const { standIn, publish, readers, version, notices } = await openArchive(t);
    await publish('1');
    await publish('1+fix', { archive: 'debian-security', suite: 'trixie-security' });
    process.env.http_proxy = standIn.origin;
    const startMs = Date.now() - 1000;
    await readers.apt(undefined);
    t.is(version(), '1+fix');
    t.regex(notices.join('\n'), /snapshot service; a mirror is faster/);
    const [, ...parts] = /^http:\/\/snapshot\.debian\.org\/archive\/debian\/(....)(..)(..)T(..)(..)(..)Z\//.exec(
      standIn.requests[0],
    );
    t.true(Date.UTC(parts[0], parts[1] - 1, ...parts.slice(2)) >= startMs);
  },
);

test.serial('a package that the archive has replaced is fetched in its new version', async (t) => {
  const { standIn, publish, openApt, fetchTool, cache } = await openArchive(t);
  await publish('1', { age: 1 });
  const apt = await openApt(standIn.mirrorAt(daysAgo(-1)));
  await apt.exact(['tool']);
  await publish('2');
  t.regex(await withCurrentPackages(() => fetchTool(apt)), /tool_2_amd64\.deb$/);
  t.is(readdirSync(path.join(cache, 'debs')).length, 1);
});

test.serial('a forged security index is refused, and an unreadable one does not cost the cached updates', async (t) => {
  const { standIn, publish, openApt, cache, notices } = await openArchive(t);
  const publishFix = (age) => publish('1+fix', { archive: 'debian-security', suite: 'trixie-security', age });
  const changeIndex = (change) =>
    (standIn.tamper = (file, bytes) => (file.endsWith('security/InRelease') ? change(bytes) : bytes));
  const forge = (bytes) => withChangedByte(bytes, 'Architectures: amd6');
  const mirror = standIn.mirrorAt(daysAgo(-1));
  const newest = async () => (await (await openApt(mirror)).exact(['tool']))[0].version;
  await publish('1');
  await publishFix(1);
  changeIndex(forge);
  await t.throwsAsync(newest(), { code: 'PLUMP_FETCH' });
  changeIndex((bytes) => bytes);
  t.is(await newest(), '1+fix');
  await publishFix(0);
  for (const change of [forge, () => Buffer.from('<html>Log in to this network</html>')]) {
    for (const stamp of globSync(`${cache}/apt/*/stamp`)) utimesSync(stamp, daysAgo(2), daysAgo(2));
    changeIndex(change);
    t.is(await newest(), '1+fix');
    t.regex(notices.splice(0).join(), /could not be refreshed/);
  }
});

test.serial('an optional suite is refused if its list is changed, and named if it has an unknown key', async (t) => {
  const { standIn, publish, openApt, notices } = await openArchive(t);
  const mirror = standIn.mirrorAt(daysAgo(-1));
  await publish('1');
  await publish('1+fix', { archive: 'debian-security', suite: 'trixie-security' });
  standIn.tamper = (file, bytes) => (/security.*Packages$/.test(file) ? withChangedByte(bytes, 'Maintainer: ') : bytes);
  await t.throwsAsync(openApt(mirror), { code: 'PLUMP_FETCH', message: /Hash Sum mismatch/ });
  t.notRegex(notices.join(), /optional suite/);

  const foreign = await openArchive(t);
  await foreign.publish('1');
  await foreign.publish('1+fix', { archive: 'debian-security', suite: 'trixie-security', signer: await newKey() });
  const apt = await foreign.openApt(foreign.standIn.mirrorAt(daysAgo(-1)));
  t.false(await apt.hasSecurityUpdates());
  t.regex(foreign.notices.join(), /without an optional suite .*trixie-security.* is not signed/);
});

test.serial('a cached package that has changed on the disk is fetched again', async (t) => {
  const { standIn, publish, openApt, fetchTool } = await openArchive(t);
  await publish('1');
  const apt = await openApt(standIn.mirrorAt(daysAgo(0)));
  const file = await fetchTool(apt);
  const intact = readFileSync(file);
  writeFileSync(file, withChangedByte(intact, 'debian-binary   '));
  t.deepEqual(readFileSync(await fetchTool(apt)), intact);
});
