// Checks for IPv4 addresses in dotted form.

const DOTTED = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/;

/** Whether the whole text is a dotted IPv4 address. */
export function isDotted(text: string): boolean {
  return DOTTED.test(text);
}

/** Whether a host can have this address: it is not in 0/8, loopback, multicast or reserved. */
export function isHostAddress(text: string): boolean {
  const first = Number(text.split('.')[0]);
  return isDotted(text) && first > 0 && first !== 127 && first < 224;
}

/** Returns a dotted address as a 32-bit number. */
export function addressNumber(address: string): number {
  return address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
}

/** Whether an address is on the subnet of a NIC. */
export function isOnSubnet(address: string, nic: { readonly address: string; readonly prefix: number }): boolean {
  const network = (text: string) => Math.floor(addressNumber(text) / 2 ** (32 - nic.prefix));
  return network(address) === network(nic.address);
}

/** Whether this is a self-assigned link-local address (RFC 3927). */
export function isLinkLocal(address: string): boolean {
  return address.startsWith('169.254.');
}

/** The network of an address, as in 192.168.1.0/24. */
export function subnetAround(address: string, prefix: number): string {
  const kept = (byte: string, at: number) => Number(byte) & (0xff00 >> Math.max(0, Math.min(8, prefix - 8 * at)));
  return `${address.split('.').map(kept).join('.')}/${prefix}`;
}

export function isInSubnet(address: string, subnet: string): boolean {
  return subnetAround(address, Number(subnet.split('/')[1])) === subnet;
}
