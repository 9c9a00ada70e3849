// The initrd finds every kind of medium, and stops at a damaged one.
import { copyFileSync, cpSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { finalFolder, turn, withBoot } from '../../helpers/builder/boots.ts';
import { damagedImage } from '../../helpers/builder/damaged-image.ts';
import { screenWith } from '../../helpers/builder/node-screen.ts';
import { Workplace } from '../../helpers/builder/workplace.ts';
import { startVm } from '#builder/lab/qemu.ts';
import { openVmTools } from '#builder/lab/vm-tools.ts';

const late = () => AbortSignal.timeout(300_000);

const DEVICES = {
  'an SD card': ['sdhci-pci', 'sd-card,drive=medium'],
  'an NVMe drive': ['nvme,serial=1,drive=medium,bootindex=0'],
  // SeaBIOS boots such a drive only at the speed of USB 2.
  'a UAS drive': ['usb-ehci', 'usb-uas,id=uas', 'scsi-hd,bus=uas.0,drive=medium,bootindex=0'],
};

for (const [kind, devices] of Object.entries(DEVICES))
  test(`the initrd finds the image on ${kind}`, async (t) => {
    using place = new Workplace();
    const file = place.path('medium');
    copyFileSync(path.join(finalFolder, 'plumpos.iso'), file);
    // An SD card's size is a power of two.
    truncateSync(file, 2 ** 28);
    const hardware = [
      '-drive',
      `if=none,id=medium,format=raw,file=${file}`,
      ...devices.flatMap((one) => ['-device', one]),
    ];
    using _turn = await turn();
    const pc = { name: 'pc', memoryMB: 512, firmware: 'bios', drives: [], nics: [], timeLimitSeconds: 400, hardware };
    await using vm = await startVm(pc, await openVmTools({ env: process.env, notice() {} }));
    t.is((await vm.console.waitFor(/plumpos: (root|error .*)$/, late()))[1], 'root');
  });

test('a damaged stick stops a PC that runs from it, which shows its hardware and then reboots', async (t) => {
  using place = new Workplace();
  const stick = await damagedImage(place, 'plumpos/modules-linux612.squashfs');
  const request = { medium: 'usb', stick, memoryMB: 144, nicModel: 'e1000', append: 'panic=15' };
  await withBoot(t, request, async ({ boot: { vm, watch } }) => {
    await t.throwsAsync(watch.until('ready', late()), { message: /the medium is damaged: modules-linux612/ });
    const screen = await screenWith(vm, /The machine reboots in 15 s/);
    for (const line of [/^drives .*sd. \d+ MB/m, /8086:100e NIC/, /Write the image again/]) t.regex(screen, line);
    t.is((await vm.qmp.event('SHUTDOWN', late())).data['reason'], 'guest-reset');
    await vm.exited;
  });
});

test('damaged network boot files stop a PC', async (t) => {
  using place = new Workplace();
  const pxe = place.path('pxe');
  cpSync(path.join(finalFolder, 'pxe'), pxe, { recursive: true, dereference: true });
  const root = readFileSync(`${pxe}/root.cpio`);
  root[9_000_031] ^= 4;
  writeFileSync(`${pxe}/root.cpio`, root);
  await withBoot(t, { medium: 'kernel', pxe }, async ({ boot: { watch } }) => {
    await t.throwsAsync(watch.until('ready', late()), { message: /network boot files are damaged: root.squashfs/ });
  });
});
