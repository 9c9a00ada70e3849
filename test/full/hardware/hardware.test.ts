// A node on the hardware of real PCs: a laptop's battery and sensor, a watchdog, Intel's NIC, no NIC but Wi-Fi.
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { withBoot } from '../../helpers/builder/boots.ts';
import { screenWith } from '../../helpers/builder/node-screen.ts';
import { testTools } from '../../helpers/common/test-tools.ts';

const late = () => AbortSignal.timeout(300_000);
const SCRATCH_REGISTERS = { charge: '0x2ff', heat: '0x3ef' } as const;

test('a laptop shows its temperature, takes no guests when hot or on battery, and switches off in time', async (t) => {
  const directory = mkdtempSync(path.join(os.tmpdir(), 'plumpos-acpi-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const source = path.resolve(import.meta.dirname, '../../fixtures/laptop.asl');
  await (await testTools('hardware')).run('iasl', ['-p', `${directory}/laptop`, source]);
  const ports = [1, 2].flatMap((index) => ['-device', `isa-serial,index=${index}`]);
  const hardware = ['-acpitable', `file=${directory}/laptop.aml`, ...ports];
  await withBoot(t, { hardware }, async ({ boot: { vm, watch }, sh }) => {
    const set = (what: keyof typeof SCRATCH_REGISTERS, value: number) =>
      vm.qmp.execute('human-monitor-command', { 'command-line': `o /b ${SCRATCH_REGISTERS[what]} ${value}` });
    t.like(await watch.until('joined', late()), { temperatureC: 40 });
    t.regex(await sh('plumpos nodes'), /TEMP\n.* 40C$/);
    await set('heat', 57);
    await screenWith(vm, /CPU at 97 C[^]*takes no new guests at 97 C, near its critical 100 C/);
    await set('heat', 20);
    t.notRegex(await screenWith(vm, /CPU at 60 C/), /guests/);
    await set('charge', 50);
    await screenWith(vm, /runs on its battery[^]*50 % are\s+left/);
    t.regex(await sh('plumpos nodes'), /alive, on battery/);
    const off = vm.qmp.event('SHUTDOWN', late());
    await set('charge', 9);
    t.is((await off).data['reason'], 'guest-shutdown');
    await vm.exited;
  });
});

test("a real PC keeps its serial port silent and its e1000e's TSO off, and its watchdog ends a hang", async (t) => {
  const request = { cpu: 'qemu64,-hypervisor', nicModel: 'e1000e', hardware: ['-device', 'i6300esb'] };
  await withBoot(t, request, async ({ boot: { vm, watch }, sh }) => {
    await watch.until('joined', late());
    t.notRegex(vm.console.lines.join('\n'), /plumpos: |Keys:/);
    t.is(await sh('cat /sys/class/tty/console/active'), 'tty0');
    t.regex(await sh('plumpos events'), /eth0: TCP segmentation offload is off/);
    t.regex(await sh('ls /lib/firmware/rtl_nic'), /rtl8168h-2\.fw/);
    await sh('until grep -qx active /sys/class/watchdog/watchdog0/state; do sleep 1; done');
    // The hardware would have fired by now if nothing fed it.
    await sh('sleep 70');
    const fired = vm.qmp.event('WATCHDOG', late());
    await sh('kill -STOP $(pidof watchdog)');
    t.is((await fired).data['action'], 'reset');
    await vm.exited;
  });
});

test("the serial entry has the kernel's console, and nodes shows a link of 100 Mbit/s", async (t) => {
  await withBoot(t, { kernel: 'linux612-serial', nicModel: 'rtl8139' }, async ({ boot: { watch }, sh }) => {
    await watch.until('joined', late());
    t.regex(await sh('cat /sys/class/tty/console/active'), /ttyS0/);
    t.regex(await sh('plumpos nodes'), /LINK\n.* 100M$/);
  });
});

test('a PC that has only Wi-Fi says so on its screen', async (t) => {
  // QEMU has no Wi-Fi card, but this switch has the same PCI class.
  const hardware = ['-device', 'rocker,name=air'];
  await withBoot(t, { nics: 0, hardware }, async ({ boot: { vm } }) => {
    t.regex(await screenWith(vm, /this PC has only Wi-Fi/), /USB Ethernet adapter[^]*--wifi SSID/);
  });
});

test('a PC without a watchdog chip gets the one of the kernel', async (t) => {
  await withBoot(t, {}, async ({ boot: { watch }, sh }) => {
    await watch.until('joined', late());
    await sh('until grep -qsx active /sys/class/watchdog/watchdog0/state; do sleep 1; done');
    t.is(await sh('cat /sys/class/watchdog/watchdog0/identity'), 'Software Watchdog');
  });
});
