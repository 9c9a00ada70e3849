// Tests `plumpos package` and `build --firmware` against the real Debian archive.
import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import test from 'ava';
import { Workplace } from '../../helpers/builder/workplace.ts';

/** Finds a file as the kernel's microcode loader does, in the uncompressed archive at the start of the initrd. */
function earlyFile(initrd: Buffer, name: string): Buffer {
  const aligned = (offset: number) => Math.ceil(offset / 4) * 4;
  for (let at = 0; initrd.toString('latin1', at, at + 6) === '070701'; ) {
    const field = (offset: number) => Number.parseInt(initrd.toString('latin1', at + offset, at + offset + 8), 16);
    const [size, nameEnd] = [field(54), at + 110 + field(94)];
    const start = aligned(nameEnd);
    if (initrd.toString('latin1', at + 110, nameEnd - 1) === name) return initrd.subarray(start, start + size);
    at = aligned(start + size);
  }
  throw new Error(`the initrd does not start with an archive that has ${name}`);
}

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
    '/usr/share/licenses/intel-microcode/copyright',
  ])
    t.true(files.has(file), file);
  const initrd = readFileSync(globSync(place.path('image/pxe/*/initrd.img'))[0] ?? '');
  t.is(earlyFile(initrd, 'kernel/x86/microcode/AuthenticAMD.bin').toString('latin1', 0, 3), 'DMA');
  const intel = earlyFile(initrd, 'kernel/x86/microcode/GenuineIntel.bin');
  t.deepEqual([intel.readUInt32LE(0), intel.length > 1e6, (intel.byteOffset - initrd.byteOffset) % 16], [1, true, 0]);
  t.regex(
    (await place.run('inspect', 'image/plumpos.iso')).stdout,
    /add-ons +firmware.tar.zst\n +htop-\w+.tar.zst: htop \d/,
  );

  t.regex((await place.run('package', 'remove', 'nano')).stderr, /a part of the add-on less/);
  t.is((await place.run('package', 'remove', 'less')).status, 0);
  t.regex((await place.run('package', 'list')).stdout, /^htop [^\n]* from Debian \w+\n$/);
  t.is(readdirSync(place.path('packages')).length, 2);
});
