// Boots a UEFI PC from `plumpos serve --dhcp` whose only way to the server is a USB NIC. Needs root.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import test from 'ava';
import { endsWithUs } from '#builder/host/ends-with-us.ts';
import { BootWatch } from '#builder/lab/boot-watch.ts';
import { finalFolder } from '../../helpers/builder/boots.ts';
import { Dnsmasq } from '../../helpers/network/dnsmasq.ts';
import { Lan, type LanHost } from '../../helpers/network/lan.ts';
import { startLanPc } from '../../helpers/network/lan-pc.ts';

const [ROOM, OFFICE] = [0, 1];
const MAC = '52:54:00:09:00:11';
const late = () => AbortSignal.timeout(400_000);

async function serve(server: LanHost): Promise<Disposable> {
  const tools = path.resolve(import.meta.dirname, '../../../node-runtime/tools.ts');
  const options = ['--interface', 'eth0', '--dhcp', '10.9.0.50-10.9.0.59', '--from', finalFolder];
  // /sys shows the NICs of the namespace that mounted it, and an empty /run hides this machine's logind.
  const isolated = [
    'unshare',
    '-m',
    'sh',
    '-c',
    'mount -t sysfs sysfs /sys && mount -t tmpfs tmpfs /run && exec "$@"',
    'sh',
  ];
  const [program, ...args] = endsWithUs([...isolated, process.execPath, tools, 'serve', ...options], 'KILL');
  const child = server.namespace.run(() => spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] }));
  let log = '';
  child.stderr.on('data', (chunk: Buffer) => (log += chunk.toString()));
  const ended = once(child, 'close');
  while (!log.includes('Switch the PCs on')) {
    await Promise.race([once(child.stderr, 'data'), ended]);
    if (child.exitCode !== null) throw new Error(`serve ended: ${log}`);
  }
  return { [Symbol.dispose]: () => void child.kill('SIGKILL') };
}

test('a UEFI PC with a USB NIC boots through serve --dhcp, although its first NIC is on another network', async (t) => {
  await using lan = await Lan.make(2);
  const [server, router] = [lan.host('server'), lan.host('router')];
  await server.plug('eth0', ROOM, '10.9.0.1/24');
  await router.plug('eth0', OFFICE, '10.8.0.1/24');
  // This router silently drops the packets for the server.
  await router.run('sh', ['-c', 'echo 0 >/proc/sys/net/ipv4/ip_forward']);
  await using office = await Dnsmasq.start(router, ['interface=eth0', 'dhcp-range=10.8.0.50,10.8.0.59']);
  using _serve = await serve(server);
  // OVMF has no driver for USB NICs, so it loads the kernel through a NIC that is unplugged when Linux starts.
  await using vm = await startLanPc(lan, 'uefi', [
    { segment: OFFICE, device: 'e1000,romfile=,mac=52:54:00:08:00:11' },
    { segment: ROOM, device: `virtio-net-pci,romfile=,bootindex=0,id=firmware,mac=${MAC}` },
    { segment: ROOM, device: `usb-net,id=dongle,mac=52:54:00:09:00:12` },
  ]);
  t.teardown(() => t.passed || t.log(vm.console.lines.join('\n')));
  using watch = new BootWatch(vm, () => {});
  await vm.console.waitFor(/plumpos: initrd/, late());
  await vm.qmp.execute('set_link', { name: 'firmware', up: false });
  await vm.console.waitFor(/plumpos: (medium|error)/, late());
  t.regex(office.log, /DHCPACK/, 'the initrd did not try the other network');
  await watch.until('ready', late());
  const usbAddress = 'ip -4 -o address show dev "$(basename /sys/bus/usb/devices/*/net/*)" | grep -o "10.9.0.5[0-9]/"';
  const { stdout } = await vm.channel.exec(['sh', '-c', `until ${usbAddress}; do sleep 1; done`], {
    timeoutMs: 120_000,
  });
  t.regex(stdout.toString(), /^10\.9\.0\.5/);
});
