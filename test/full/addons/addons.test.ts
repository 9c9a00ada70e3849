// Tests `plumpos package` and `build --firmware` against the real Debian archive.
import { existsSync, readdirSync } from 'node:fs';
import test from 'ava';
import { Workplace } from '../../helpers/workplace.ts';

test.serial('an unknown or malformed package gets one error and changes nothing', async (t) => {
  t.timeout(600_000);
  using place = new Workplace();
  for (const [name, status] of [
    ['no-such-package-here', 78],
    ['ht.p', 78],
    ['htop-', 2],
    ['./htop.deb', 2],
  ] as const) {
    const end = await place.run('package', 'add', name);
    t.is(end.status, status, end.stderr);
    t.is(end.stderr.match(/^plumpos: /gm)?.length, 1, end.stderr);
  }
  t.false(existsSync(place.path('packages')));
  t.deepEqual(place.leftovers(), []);
});

test.serial('add-ons that share libraries and the firmware build without a warning, and can be removed', async (t) => {
  t.timeout(1_200_000);
  using place = new Workplace();
  t.is((await place.run('package', 'add', 'htop')).status, 0);
  t.regex(
    (await place.run('package', 'add', 'less', 'nano')).stderr,
    /install scripts of less[^]*usr\/local\/bin\/less/,
  );
  const build = await place.run('build', '--firmware', '--out', 'image');
  t.is(build.status, 0, build.stderr);
  t.notRegex(build.stderr, /warning/);
  const files = new Set(JSON.parse(place.read('image/manifest.json')).files.map((file: { path: string }) => file.path));
  for (const file of [
    '/usr/bin/htop',
    '/usr/local/bin/less',
    '/usr/lib/firmware/rtl_nic/rtl8168h-2.fw',
    '/usr/lib/firmware/tigon/tg3.bin',
  ])
    t.true(files.has(file), file);
  t.regex(
    (await place.run('inspect', 'image/plumpos.iso')).stdout,
    /add-ons +firmware.tar.zst\n +htop-\w+.tar.zst: htop \d/,
  );

  t.regex((await place.run('package', 'remove', 'nano')).stderr, /a part of the add-on less/);
  t.is((await place.run('package', 'remove', 'less')).status, 0);
  t.regex((await place.run('package', 'list')).stdout, /^htop [^\n]* from Debian \w+\n$/);
  t.is(readdirSync(place.path('packages')).length, 2);
});
