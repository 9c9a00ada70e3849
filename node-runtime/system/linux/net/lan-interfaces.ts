// Lists this machine's IPv4 networks that other PCs may be plugged into.
import os from 'node:os';

/** One IPv4 address of an Ethernet or Wi-Fi interface that is up. */
export interface LanInterface {
  readonly name: string;
  readonly mac: string;
  readonly address: string;
  readonly netmask: string;
  readonly broadcast: string;
}

const NO_MAC = '00:00:00:00:00:00';

export function lanInterfaces(): LanInterface[] {
  return Object.entries(os.networkInterfaces()).flatMap(([label, addresses = []]) =>
    addresses
      .filter(({ family, internal, mac }) => family === 'IPv4' && !internal && mac !== NO_MAC)
      .map(({ mac, address, netmask }) => {
        const mask = netmask.split('.').map(Number);
        const broadcast = address.split('.').map((byte, i) => Number(byte) | (255 - (mask[i] ?? 0)));
        return { name: label.replace(/:.*/, ''), mac, address, netmask, broadcast: broadcast.join('.') };
      }),
  );
}
