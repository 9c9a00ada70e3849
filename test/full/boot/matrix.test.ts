// The combinations of firmware, medium and addressing that test/boot and the part `lockdown` do not boot.
import test from 'ava';
import { CHANNEL_MB } from '#builder/lab/command-line.ts';
import { testBootPath } from '../../helpers/builder/boot-matrix.ts';
import { withBoot } from '../../helpers/builder/boots.ts';
import { screenWith } from '../../helpers/builder/node-screen.ts';
import { writesTo } from '../../helpers/builder/pc-disk.ts';

const late = () => AbortSignal.timeout(300_000);

testBootPath('a BIOS PC joins from the network and fetches its root by TFTP', {
  medium: 'pxe',
  append: 'plumpos.root=tftp://10.77.0.2/plumpos',
});
testBootPath('a UEFI PC joins from a CD, with an e1000 NIC', { firmware: 'uefi', medium: 'cd', nicModel: 'e1000' });
testBootPath('a UEFI PC joins from a USB stick', { firmware: 'uefi', medium: 'usb' });
testBootPath('a PC with Secure Boot joins from a USB stick', { firmware: 'secureboot', medium: 'usb' });

test('a PC without a DHCP server joins with the address typed at the menu', async (t) => {
  const append = 'plumpos.ip=eth0:10.9.8.7/24:10.9.8.1 plumpos.hostname=attic plumpos.role=half-duplex';
  await withBoot(t, { noDhcp: true, append }, async ({ boot, sh }) => {
    const status = await boot.watch.until('joined', late());
    t.is(status.name, 'attic');
    t.is(status.role, 'half-duplex');
    t.is(status.nics[0]?.address, '10.9.8.7');
    t.is(await sh('hostname'), 'attic');
  });
});

test('a node copied to RAM runs without its CD, leaves the cluster and obeys the power button', async (t) => {
  await withBoot(t, { append: 'plumpos.toram=1' }, async ({ boot: { vm, watch }, sh, nodes }) => {
    await watch.until('joined', late());
    await vm.qmp.execute('eject', { id: 'cdrom0', force: true });
    // The page cache would hide a read from the ejected CD.
    await sh('echo 3 >/proc/sys/vm/drop_caches');
    t.is((await nodes()).length, 1);
    t.regex(await sh('showmap'), /\d+/);
    t.is(await sh('grep -c /cdrom /proc/mounts || true'), '0');
    await sh('plumpos leave');
    t.deepEqual(await writesTo(vm.qmp, 'pcdisk'), [0, 0]);
    const off = vm.qmp.event('SHUTDOWN', late());
    await vm.qmp.execute('system_powerdown');
    t.is((await off).data['guest'], true);
    t.is((await vm.exited).code, 0);
    t.true(vm.console.lines.some((line) => line === 'plumpos: shutdown'));
  });
});

test('a PC with too little RAM says so', async (t) => {
  await withBoot(t, { memoryMB: 112 - CHANNEL_MB }, async ({ boot: { vm, watch } }) => {
    await t.throwsAsync(watch.until('ready', late()), { message: /too little RAM/ });
    const screen = await screenWith(vm, /The machine reboots in 120 s/);
    t.regex(screen, /too little RAM[\s\S]*needs a machine with at least/);
  });
});

test('a PC without a 64-bit CPU says so and names the 32-bit image', async (t) => {
  await withBoot(t, { cpu: 'pentium3' }, async ({ boot: { vm, watch } }) => {
    const message = 'This kernel requires an x86-64 CPU, but only detected an i686 CPU.';
    await t.throwsAsync(watch.until('ready', late()), { message });
    await screenWith(vm, /A 32-bit PC needs plumpos-i586\.iso[^]*requires an x86-64 CPU/);
  });
});
