// Downloads wait for a busy archive, keep what they have, and still work in later years.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { mock } from 'node:test';
import test from 'ava';
import { debianKeys } from '#builder/host/apt/debian-keyring.ts';
import { debianSources } from '#builder/host/apt/debian-sources.ts';
import { DirectArchive } from '#builder/host/apt/direct/direct-archive.ts';
import { pinnedSources } from '#builder/host/apt/retired-suites.ts';
import { daysAgo, key, newKey, openArchive } from '../../helpers/builder/small-archive.ts';

const SECURITY = { archive: 'debian-security', suite: 'trixie-security' };
const FOR_TOO_LONG = '3600';

for (const reader of ['apt', 'the first fetch']) {
  test.serial(`${reader} waits as long as a busy archive says`, async (t) => {
    const { standIn, publish, readers, version, notices } = await openArchive(t);
    await publish('1');
    standIn.retryAfter = '2';
    standIn.refuse = (url) => (url.endsWith('.deb') && !notices.join().includes('waiting') ? 429 : undefined);
    await readers[reader](standIn.mirrorAt(daysAgo(0)));
    t.is(version(), '1');
    t.regex(notices.join(), /answers 429 Too Many Requests; waiting 2 s/);
  });

  test.serial(`${reader} reads a mirror that has already replaced its package list`, async (t) => {
    const { standIn, publish, readers, version } = await openArchive(t);
    await publish('1', { byHash: true });
    standIn.tamper = (file, bytes) => (file.endsWith('/Packages') ? Buffer.from('newer') : bytes);
    await readers[reader](standIn.mirrorAt(daysAgo(0)));
    t.is(version(), '1');
  });
}

test.serial('the first fetch blames a slow clock, and asks for no verified file twice', async (t) => {
  const { standIn, publish, readers } = await openArchive(t);
  const fetch = () => readers['the first fetch'](standIn.mirrorAt(daysAgo(0)));
  await publish('1', { age: -5 });
  t.is((await t.throwsAsync(fetch(), { message: /not valid yet/ })).hint, "check this machine's clock");
  await publish('1');
  await fetch();
  standIn.refuse = (url) => (url.endsWith('InRelease') ? undefined : 404);
  await t.notThrowsAsync(fetch());
});

test.serial('the packages that arrived before a refusal stay in the cache', async (t) => {
  const { standIn, publish, openApt, cache } = await openArchive(t);
  await publish('1', { extra: 3 });
  const apt = await openApt(standIn.mirrorAt(daysAgo(0)));
  const wanted = await apt.exact(['tool', 'extra0', 'extra1', 'extra2']);
  standIn.retryAfter = FOR_TOO_LONG;
  standIn.refuse = (url) => (url.includes('extra1') ? 503 : undefined);
  standIn.requests.length = 0;
  t.regex((await t.throwsAsync(apt.fetch(wanted), { message: /busy, and answers 503/ })).hint, /again later/);
  t.is(readdirSync(`${cache}/debs`).length, 3);
  t.notRegex(standIn.requests.join(), /InRelease/);
});

for (const status of [408, 429, 500])
  test.serial(`a security archive that answers ${status} does not count as missing`, async (t) => {
    const { standIn, publish, openApt } = await openArchive(t);
    const mirror = standIn.mirrorAt(daysAgo(0));
    await publish('1');
    await publish('1+fix', SECURITY);
    standIn.retryAfter = FOR_TOO_LONG;
    standIn.refuse = (url) => (/security.*InRelease/.test(url) ? status : undefined);
    await t.throwsAsync(openApt(mirror), { code: 'PLUMP_FETCH' });
    standIn.refuse = () => undefined;
    t.true(await (await openApt(mirror)).hasSecurityUpdates());
  });

test.serial('old package lists that a busy archive does not refresh cause a warning', async (t) => {
  const { standIn, publish, openApt } = await openArchive(t);
  const mirror = standIn.mirrorAt(daysAgo(0));
  const warnings = [];
  await publish('1');
  await openApt(mirror);
  standIn.retryAfter = FOR_TOO_LONG;
  standIn.refuse = () => 429;
  await openApt(mirror, { fresh: true, warn: (text) => warnings.push(text) });
  t.regex(warnings.join(), /could not be refreshed.*429/);
});

test.serial('the next build asks again for a security archive that was missing', async (t) => {
  const { standIn, publish, openApt } = await openArchive(t);
  const mirror = standIn.mirrorAt(daysAgo(0));
  const hasFixes = async () => (await openApt(mirror, { wantsAllSuites: true })).hasSecurityUpdates();
  await publish('1');
  t.false(await hasFixes());
  await publish('1+fix', SECURITY);
  t.true(await hasFixes());
});

test.serial(
  "Debian 12's expired index gives tools from July 2028 on, with a notice, unless it is forged",
  async (t) => {
    const { standIn, publish, openApt, fetchTool, notices, keyring } = await openArchive(t);
    const mirror = standIn.mirrorAt(daysAgo(-1));
    const fields = { 'Check-Date': 'yes', 'Check-Valid-Until': 'yes' };
    const given = debianSources({ suite: 'bookworm', mirror, keyring }).map((each) => ({
      ...each,
      fields: { ...each.fields, ...fields },
    }));
    const openOn = (day) => {
      mock.timers.enable({ apis: ['Date'], now: Date.parse(day) });
      const sources = pinnedSources(given);
      mock.timers.reset();
      return openApt(mirror, { sources });
    };
    await publish('1', { suite: 'bookworm', age: 30, signer: await newKey() });
    await t.throwsAsync(openOn('2028-07-08'), { message: /not signed/ });
    await publish('1', { suite: 'bookworm', age: 30 });
    await t.throwsAsync(openOn('2028-06-30'), { message: /expired/ });
    t.regex(await fetchTool(await openOn('2028-07-08')), /tool_1/);
    t.regex(notices.join(), /support of Debian bookworm ended on 2028-06-30/);
  },
);

test.serial('a new release is accepted with a key that only the machine has, or only the repository', async (t) => {
  const { standIn, publish, openApt, directory } = await openArchive(t);
  const machineKey = await newKey();
  mkdirSync(`${directory}/usr/share/keyrings`, { recursive: true });
  writeFileSync(`${directory}/usr/share/keyrings/debian-archive-keyring.gpg`, machineKey.publicKey.write());
  writeFileSync(`${directory}/own.asc`, key.publicKey.armor());
  const fields = { 'Signed-By': debianKeys(directory, `${directory}/own.asc`) };
  for (const [suite, signer] of Object.entries({ forky: key, duke: machineKey })) {
    await publish('1', { suite, signer });
    const sources = [{ uri: standIn.mirrorAt(daysAgo(0)), suites: [suite], components: ['main'], fields }];
    t.is((await (await openApt(undefined, { sources })).exact(['tool'])).length, 1);
    await t.notThrowsAsync(DirectArchive.open(sources));
  }
});
