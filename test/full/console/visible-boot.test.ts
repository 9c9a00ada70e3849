// What the screen shows during a boot, in the other menu entries, and after the key h.
import test from 'ava';
import { typeText } from '#builder/lab/type-text.ts';
import { withBoot } from '../../helpers/builder/boots.ts';
import { screenWith } from '../../helpers/builder/node-screen.ts';

const late = () => AbortSignal.timeout(300_000);
/** Reading the screen pauses the PC, which would lose the keys that are typed at its menu. */
const afterMenu = (vm) => vm.console.waitFor(/Loading \S*initrd/, late());

test('the screen shows each phase, and the key h names devices without a driver or firmware', async (t) => {
  const hardware = ['e1000,romfile=', 'i82559er,romfile=', 'qemu-xhci', 'usb-net'].flatMap((one) => ['-device', one]);
  const append = 'module_blacklist=e1000,cdc_ether,cdc_subset,rndis_host';
  await withBoot(t, { hardware, append }, async ({ boot: { vm, watch } }) => {
    await afterMenu(vm);
    await screenWith(vm, /Loading \S*vmlinuz[^]*initrd +searching[^]*medium +reading[^]*root +starting/);
    await watch.until('joined', late());
    await screenWith(vm, /joined, but alone[^]*h hardware/);
    await typeText(vm.qmp, 'h');
    let report = await screenWith(vm, /Page 1 of/);
    await typeText(vm.qmp, ' ');
    report += await screenWith(vm, /Page 2 of/);
    for (const line of [/8086:100e NIC: NO DRIVER/, /Network Device: NO DRIVER/, /^missing +the firmware e100\//m])
      t.regex(report, line);
  });
});

test('a PC joins from the failsafe entry, and shows the cause of a panic until it is switched off', async (t) => {
  await withBoot(t, { kernel: 'linux612-failsafe', nicModel: 'e1000e' }, async ({ boot: { vm, watch }, sh }) => {
    await afterMenu(vm);
    await screenWith(vm, /^\[ +\d+\.\d+\] /m);
    await watch.until('joined', late());
    await sh('(sleep 1; echo c >/proc/sysrq-trigger) >/dev/null 2>&1 &');
    t.notRegex(await screenWith(vm, /end Kernel panic - not syncing: sysrq/), /Rebooting/);
  });
});

test("a real PC's serial port shows the names of the menu's entries", async (t) => {
  await withBoot(t, { cpu: 'qemu64,-hypervisor' }, async ({ boot: { vm } }) => {
    await afterMenu(vm);
    t.regex(vm.console.lines.join('\n'), /linux612-verbose[^]*linux612-failsafe[^]*linux612-serial/);
  });
});
