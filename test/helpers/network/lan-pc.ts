// Starts a virtual PC without drives whose NICs are plugged into a test LAN.
import { startVm } from '#builder/lab/qemu.ts';
import type { Firmware, Vm } from '#builder/lab/types.ts';
import { openVmTools } from '#builder/lab/vm-tools.ts';
import type { Lan } from './lan.ts';

interface LanNic {
  readonly segment: number;
  /** The value of QEMU's `-device`, without the back end. It may be a USB device. */
  readonly device: string;
}

/** QEMU runs in a namespace of its own, where a bridge joins each tap device to a cable of the LAN. */
export async function startLanPc(lan: Lan, firmware: Firmware, nics: readonly LanNic[]): Promise<Vm> {
  const host = lan.host('pc');
  const devices = ['-device', 'qemu-xhci'];
  for (const [i, { segment, device }] of nics.entries()) {
    await host.plug(`cable${i}`, segment);
    const commands = [
      `tuntap add tap${i} mode tap`,
      `link add br${i} up type bridge forward_delay 0`,
      ...[`tap${i}`, `cable${i}`].map((port) => `link set ${port} master br${i} up`),
    ];
    await host.run('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n` });
    devices.push('-netdev', `tap,id=net${i},ifname=tap${i},script=no,downscript=no`);
    devices.push('-device', `${device},netdev=net${i}`);
  }
  const tools = await openVmTools({ env: process.env, notice: () => {} });
  const args = [`--net=${host.namespace.path}`, tools.qemu.file, ...tools.qemu.args, ...devices];
  const spec = { name: 'pc', memoryMB: 512, firmware, drives: [], nics: [], timeLimitSeconds: 500 };
  return await startVm(spec, { ...tools, qemu: { ...tools.qemu, file: 'nsenter', args } });
}
