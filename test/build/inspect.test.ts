// Tests `plumpos inspect` on the real image, and on damaged and foreign ones.
import { copyFileSync, readFileSync, truncateSync } from 'node:fs';
import { open } from 'node:fs/promises';
import path from 'node:path';
import test from 'ava';
import { openIso } from '#runtime/common/model/image/iso.ts';
import { readAt } from '#builder/host/read-at.ts';
import { finalFolder } from '../helpers/builder/boots.ts';
import { Workplace } from '../helpers/builder/workplace.ts';

const iso = path.join(finalFolder, 'plumpos.iso');
const manifest = JSON.parse(readFileSync(path.join(finalFolder, 'manifest.json'), 'utf8'));

/** Copies the image to copy.iso, and overwrites bytes at the start of one of its files or at an offset. */
async function damage(place: Workplace, where: string | number, bytes: string): Promise<void> {
  copyFileSync(iso, place.path('copy.iso'));
  await using file = await open(place.path('copy.iso'), 'r+');
  const offset = typeof where === 'number' ? where : (await (await openIso(readAt(file)))?.locate(where))?.start;
  await file.write(bytes, offset);
}

test('inspect describes the image and does not print its key', async (t) => {
  using place = new Workplace();
  const { status, stdout } = await place.run('inspect', iso);
  t.is(status, 0);
  for (const text of [manifest.image, manifest.kernels[0].release, `${manifest.minimumRamMB.cd} MB from CD`])
    t.true(stdout.includes(text), text);
  t.regex(stdout, /^key +inside[^]*correct for all \d+ files and the whole image/m);
  t.notRegex(stdout, /(\w{4}-){4}/);
});

test('inspect names a damaged file, and refuses a truncated, foreign or missing image', async (t) => {
  using place = new Workplace();
  const refuses = async (file: string, message: RegExp) => {
    const { status, stderr } = await place.run('inspect', file);
    t.is(status, 78, stderr);
    t.regex(stderr, message);
  };
  await damage(place, 'plumpos/root.squashfs', 'x');
  await refuses('copy.iso', /is damaged: plumpos\/root.squashfs \(/);
  truncateSync(place.path('copy.iso'), 10_000_000);
  await refuses('copy.iso', /is truncated/);
  await damage(place, 16 * 2048 + 40, 'DEBIAN ');
  await refuses('copy.iso', /is not a PlumpOS image: its volume is "DEBIAN"/);
  await refuses('final/plumpos.iso', /is not an ISO image/);
  await refuses('missing.iso', /does not exist/);
});

test('inspect reads an image that has no contents.json, as the first release wrote it', async (t) => {
  using place = new Workplace();
  const bytes = readFileSync(iso);
  const directories = bytes
    .subarray(0, 200_000)
    .toString('latin1')
    .replace(/contents\.json|CONTENTS\.JSO/g, (name) => `X${name.slice(1)}`);
  bytes.write(directories, 'latin1');
  place.write('old.iso', bytes);
  const found = JSON.parse((await place.run('inspect', 'old.iso', '--json')).stdout);
  t.like(found, { image: manifest.image, key: true, filesChecked: 0, checksumFile: null });
  t.deepEqual(found.kernels, [{ name: manifest.kernels[0].name, release: manifest.kernels[0].release }]);
});
