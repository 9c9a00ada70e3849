// Tests the cache keys of add-ons and the overlay.
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'ava';
import { findAddons } from '#builder/plan/addon-sources.ts';
import { addonIdentity, overlayIdentity } from '#builder/steps/read-addons.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';

test("a tarball's cache key does not depend on the location of its directory", async (t) => {
  const identities = async (cwd: string, packages: string) => {
    writeFileSync(path.join(path.resolve(cwd, packages), 'list'), 'cdrom:a.txz\n');
    return await Promise.all(findAddons(cwd, packages, undefined).tarballs.map(addonIdentity));
  };
  const inside = await identities(folderWith(t, ['mine/a.txz']), 'mine');
  const outside = await identities(folderWith(t, []), folderWith(t, ['deep/er/a.txz']).concat('/deep/er'));
  t.is(inside.length, 1);
  t.deepEqual(inside, outside);
});

test("an overlay's cache key changes with hidden files, empty directories, modes and links", async (t) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'plumpos-test-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const at = (name: string) => path.join(folder, name);
  mkdirSync(at('root'));
  writeFileSync(at('root/secret'), 'x', { mode: 0o644 });
  const seen = new Set([await overlayIdentity(folder)]);
  const changes = [
    () => writeFileSync(at('root/.profile'), 'a'),
    () => writeFileSync(at('root/.profile'), 'b'),
    () => mkdirSync(at('empty')),
    () => chmodSync(at('root/secret'), 0o600),
    () => chmodSync(at('empty'), 0o700),
    () => symlinkSync('secret', at('root/.link')),
  ];
  for (const [index, change] of changes.entries()) {
    change();
    seen.add(await overlayIdentity(folder));
    t.is(seen.size, index + 2, `change ${index} was not detected`);
  }
  // The user's umask must not affect the image.
  chmodSync(at('root'), 0o775);
  t.true(seen.has(await overlayIdentity(folder)));
});
