// The image starts from CD, USB stick and network, and the running node is as documented.
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import { readTextScreen } from '#builder/lab/text-screen.ts';
import type { Vm } from '#builder/lab/types.ts';
import type { BootUnderTest } from '../helpers/builder/boots.ts';
import { testBootPath } from '../helpers/builder/boot-matrix.ts';
import { withBoot } from '../helpers/builder/boots.ts';
import { screenWith } from '../helpers/builder/node-screen.ts';

const late = () => AbortSignal.timeout(300_000);

/** The processes that init restarts, each named by a part of its command line. */
const RESPAWNED = ['agent.cjs', 'uevent', 'acpid', 'boot/screen'];

/** UDP ports a node may listen on: DHCP client, SSDP, direct calls, WireGuard. */
const OUR_PORTS = [68, 1900, 7900, 7904];

test('a node booted from CD exposes only its own ports and restarts killed services', async (t) => {
  await withBoot(t, { memoryMB: 384 }, async ({ boot: { vm, watch }, sh }) => {
    await watch.until('joined', late());
    await t.notThrowsAsync(screenWith(vm, /state +joined[\s\S]*Keys:/));
    t.notRegex((await readTextScreen(vm.qmp)).join('\n'), /root shell/);
    t.notRegex(await sh('ps -o args'), /^(-?\/?(bin\/)?(sh|ash|login)|.*(getty|askfirst).*)$/m);
    t.notRegex(await sh('cat /proc/mounts'), /^\/dev\/[shv]d/m);
    t.regex(await sh('cat /proc/swaps'), /zram0/);
    t.regex(await sh('grep plump /etc/passwd'), /^plump:x:1000:1000:/);
    t.is(await sh('stat -c %a /run/plumpos/config.json /run/plumpos/image.json'), '600\n600');
    t.is(await sh(`cat /proc/$(pidof node | cut -d' ' -f1)/oom_score_adj`), '-1000');
    t.deepEqual(await openPorts(sh), { tcp: [], udp: OUR_PORTS });
    // Without this, keyboards whose special driver is not in the image would not work, and could not enter a join code.
    t.is(await sh('modprobe usbhid && cat /sys/module/hid/parameters/ignore_special_drivers'), '1');
    await plugCardIn(vm, sh);
    await killAndWait(sh, RESPAWNED);
    await sh('until plumpos status --json | grep -q \'"phase":"joined"\'; do sleep 0.5; done');
  });
});

testBootPath('a BIOS PC joins from a USB stick, with three NICs', { medium: 'usb', nics: 3 });
testBootPath('a BIOS PC joins from the network', { medium: 'pxe' });
testBootPath('a UEFI PC joins from the network', { firmware: 'uefi', medium: 'pxe' });

type Shell = BootUnderTest['sh'];

/** Returns the distinct ports that have an open socket on the node's LAN side. */
async function openPorts(sh: Shell): Promise<{ tcp: number[]; udp: number[] }> {
  const of = async (files: string) => {
    const text = await sh(`cat ${files} 2>/dev/null || true`);
    const ports = [...text.matchAll(/^ *\d+: [0-9A-F]+:([0-9A-F]{4}) /gm)].map(([, port = '']) => parseInt(port, 16));
    return [...new Set(ports)].toSorted((a, b) => a - b);
  };
  return { tcp: await of('/proc/net/tcp /proc/net/tcp6'), udp: await of('/proc/net/udp /proc/net/udp6') };
}

/** Hot-plugs a NIC whose driver has not been loaded yet. */
async function plugCardIn(vm: Vm, sh: Shell): Promise<void> {
  await vm.qmp.execute('netdev_add', { type: 'user', id: 'late', net: '10.78.0.0/24' });
  await vm.qmp.execute('device_add', { driver: 'e1000', netdev: 'late', id: 'latecard' });
  await sh('for i in $(seq 250); do [ -e /sys/class/net/eth1 ] && exit; sleep 0.2; done; exit 1');
}

/** Kills the named processes with SIGKILL and waits until each has been restarted. */
async function killAndWait(sh: Shell, names: readonly string[]): Promise<void> {
  const pids = async () => {
    const lines = (await sh('ps -o pid,args')).split('\n');
    return names.map(
      (name) =>
        lines
          .find((line) => line.includes(name))
          ?.trim()
          .split(' ')[0],
    );
  };
  const before = await pids();
  await sh(`kill -9 ${before.join(' ')}`);
  for (let tries = 0; tries < 120; tries++) {
    const now = await pids();
    if (now.every((pid, i) => pid !== undefined && pid !== before[i])) return;
    await wait(500);
  }
  throw new Error(`not all of ${names.join(', ')} are running again`);
}
