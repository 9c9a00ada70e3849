// Tests cache eviction.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { sweepCache } from '#builder/cache/sweep-cache.ts';
import { unpackDebs } from '#builder/host/apt/unpack-deb.ts';

const DAY = 86_400;

test('a sweep removes only unused entries and the leftovers of killed builds', async (t) => {
  const cache = mkdtempSync(path.join(tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(cache, { recursive: true, force: true }));
  const now = Date.now();
  const make = (name: string, daysOld: number): string => {
    const file = path.join(cache, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, '');
    utimesSync(file, now / 1000 - daysOld * DAY, now / 1000 - daysOld * DAY);
    return name;
  };
  const kept = [
    make('steps/root-0123', 13),
    make('trees/image-0123456789abcdef', 29),
    make('debs/0123-bash_5_amd64.deb', 29),
    make('.build-Abc123', 0.5),
    make('steps/.work-Abc123', 0.5),
    make('accelerator', 400),
    make('apt/0123/status', 400),
  ];
  const gone = [
    make('steps/root-4567', 15),
    make('trees/image-fedcba9876543210', 31),
    make('debs/4567-bash_4_amd64.deb', 31),
    make('.build-Xyz789', 2),
    make('steps/.work-Xyz789', 2),
    make('debs/.fetch-Xyz789', 2),
    make('trees/image-0123456789abcdef.Xyz789', 2),
  ];
  await sweepCache(cache, now);
  for (const name of kept) t.true(existsSync(path.join(cache, name)), `${name} is gone`);
  for (const name of gone) t.false(existsSync(path.join(cache, name)), `${name} is still there`);
});

/** Builds a package dated 2003 that contains one file, named after the package. */
async function oldPackage(folder: string, name: string): Promise<string> {
  const root = path.join(folder, name);
  mkdirSync(path.join(root, 'DEBIAN'), { recursive: true });
  writeFileSync(path.join(root, 'DEBIAN/control'), `Package: ${name}\nVersion: 1\nArchitecture: all\n`);
  writeFileSync(path.join(root, name), '');
  await execa('dpkg-deb', ['--nocheck', '--build', root, `${root}.deb`], { env: { SOURCE_DATE_EPOCH: '1050000000' } });
  return `${root}.deb`;
}

test('a sweep does not remove old packages while another command is unpacking them', async (t) => {
  const cache = mkdtempSync(path.join(tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(cache, { recursive: true, force: true }));
  const names = ['first', 'second', 'third'];
  const debs = await Promise.all(names.map((name) => oldPackage(cache, name)));
  const tree = path.join(cache, 'trees/vm-0123456789abcdef');
  mkdirSync(path.dirname(tree));
  let isOver = false;
  const sweeps = async () => {
    while (!isOver) await sweepCache(cache);
  };
  await Promise.all([unpackDebs(debs, tree).finally(() => (isOver = true)), sweeps()]);
  await sweepCache(cache);
  t.deepEqual(readdirSync(tree), names);
});
