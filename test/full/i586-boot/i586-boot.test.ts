// The 32-bit image on the smallest PCs, from each medium, and with an add-on.
import { cp, mkdtempDisposable, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import test from 'ava';
import { CHANNEL_MB } from '#builder/lab/command-line.ts';
import { largeTmp } from '#builder/host/large-tmp.ts';
import { type BootRequest, bootSpec } from '#builder/lab/boot-request.ts';
import { BootWatch } from '#builder/lab/boot-watch.ts';
import { startVm } from '#builder/lab/qemu.ts';
import { openVmTools } from '#builder/lab/vm-tools.ts';
import { MIN_RAM_BY_ARCH, OUTPUTS } from '#builder/plan/arch.ts';
import type { Manifest } from '#runtime/common/model/manifest.ts';
import { finalFolder, turn, withBoot } from '../../helpers/builder/boots.ts';
import { makeTar } from '../../helpers/builder/tarballs.ts';
import { Workplace } from '../../helpers/builder/workplace.ts';

const late = () => AbortSignal.timeout(300_000);
const PENTIUM = {
  iso: path.join(finalFolder, OUTPUTS.i586.iso),
  pxe: path.join(finalFolder, OUTPUTS.i586.pxe),
  cpu: 'pentium',
  memoryMB: MIN_RAM_BY_ARCH.i586.cd,
  nicModel: 'ne2k_pci',
} as const;

test('the ISO is no larger than that of PlumpOS 6.9', async (t) => {
  t.true((await stat(PENTIUM.iso)).size <= 16_700_000);
});

test('a Pentium with the minimum RAM and an ISA card joins from a CD', async (t) => {
  await withBoot(t, { ...PENTIUM, nicModel: 'ne2k_isa' }, async ({ boot, sh }) => {
    await boot.watch.until('joined', late());
    t.regex(await sh('cat /proc/modules'), /^ne /m);
  });
});

test('a Pentium with too little RAM says so', async (t) => {
  await withBoot(t, { ...PENTIUM, memoryMB: 32 - CHANNEL_MB }, async ({ boot }) => {
    await t.throwsAsync(boot.watch.until('ready', late()), { message: /too little RAM/ });
  });
});

test('a 32-bit image with an add-on from packages/list joins from a USB stick', async (t) => {
  using place = new Workplace();
  const wide = await readFile('/bin/true');
  place.write('packages/hello.tar', await makeTar([{ name: 'opt/hello', text: 'from the add-on' }]));
  place.write('packages/list', 'cdrom:hello.tar\n');
  place.write('overlay/usr/bin/wide', wide, 0o755);
  const build = await place.run('build', '--arch', 'i586');
  t.is(build.status, 0, build.stderr);
  t.regex(build.stderr, /usr\/bin\/wide is not a program for 32-bit x86 Linux/);
  const { files, packages } = JSON.parse(place.read(`final/${OUTPUTS.i586.manifest}`)) as Manifest;
  t.deepEqual(
    files.filter(({ from }) => from !== 'overlay' && !packages.some(({ name }) => name === from)),
    [],
  );
  const iso = place.path('final', OUTPUTS.i586.iso);
  await withBoot(t, { ...PENTIUM, iso, medium: 'usb', nicModel: 'pcnet' }, async ({ boot, sh }) => {
    await boot.watch.until('joined', late());
    t.is(await sh('cat /opt/hello'), 'from the add-on');
  });
});

// The boot ROM of QEMU's NICs hangs on its Pentium, before it loads any file.
test('pxelinux gives a Pentium III with the minimum RAM the 32-bit image', async (t) => {
  using _turn = await turn();
  await using root = await mkdtempDisposable(path.join(largeTmp(), 'plumpos-pxelinux-'));
  const is64BitSystem = (file: string) => /\/pxe\/(root\.cpio|plumpos|linux\d+)$/.test(file);
  await cp(path.join(finalFolder, 'pxe'), root.path, { recursive: true, filter: (file) => !is64BitSystem(file) });
  // The NIC's ROM asks for plumpos.ipxe, so that script hands over to pxelinux.
  await writeFile(path.join(root.path, 'plumpos.ipxe'), '#!ipxe\nchain pxelinux.0\n');
  const request: BootRequest = {
    ...PENTIUM,
    cpu: 'pentium3',
    firmware: 'bios',
    medium: 'pxe',
    memoryMB: MIN_RAM_BY_ARCH.i586.pxe,
    nics: 1,
    nicModel: 'rtl8139',
    noDhcp: false,
    append: '',
    accel: 'tcg',
    timeLimitSeconds: 400,
  };
  const tools = await openVmTools({ env: process.env, notice: () => {} });
  await using vm = await startVm(bootSpec(request, { root: root.path }), tools);
  using watch = new BootWatch(vm, () => {});
  t.teardown(() => t.passed || t.log(vm.console.lines.join('\n')));
  t.regex((await watch.until('ready', late())).kernel, /-586$/);
});
