// Converts between addresses and `struct sockaddr`, and sets socket options.
import type { AddressInfo } from 'node:net';
import { checked, codedError } from './errors.ts';
import { type CFunction, host, libc, stringIn } from './host.ts';

export const [AF_UNIX, AF_INET, AF_INET6] = [1, 2, 10];
export const SOL_SOCKET = 1;
/** The size of `struct sockaddr_storage`. */
export const MAX_ADDRESS_BYTES = 128;
const MAX_PATH_BYTES = 107;

const scratch = new Uint8Array(48);

/** Returns 4 or 6, or 0 if the text is not an IP address. */
export function ipVersion(text: string): 0 | 4 | 6 {
  if (text.includes('\0')) return 0;
  if (libc.inet_pton(AF_INET, text, scratch) === 1) return 4;
  return libc.inet_pton(AF_INET6, text, scratch) === 1 ? 6 : 0;
}

/** Builds a `sockaddr_in` or `sockaddr_in6`. Its first byte is the family. Host names are not resolved. */
export function ipAddress(address: string, port: number): Uint8Array {
  const isV6 = address.includes(':');
  const bytes = new Uint8Array(isV6 ? 28 : 16);
  bytes.set([isV6 ? AF_INET6 : AF_INET, 0, port >> 8, port]);
  if (libc.inet_pton(bytes[0], address, bytes.subarray(isV6 ? 8 : 4)) !== 1)
    throw codedError('ERR_INVALID_IP_ADDRESS', `'${address}' is not an IP address`);
  return bytes;
}

/** Builds a `sockaddr_un`. A path that starts with a null byte is in the abstract namespace. */
export function unixAddress(path: string): Uint8Array {
  const name = new Uint8Array(host.encodeUtf8(path));
  if (name.length > MAX_PATH_BYTES) throw codedError('EINVAL', `the socket path '${path}' is too long`);
  const bytes = new Uint8Array(2 + name.length);
  bytes[0] = AF_UNIX;
  bytes.set(name, 2);
  return bytes;
}

/** Returns undefined for a family other than IPv4 and IPv6. */
export function decodeAddress(bytes: Uint8Array): AddressInfo | undefined {
  const family = bytes[0];
  if (family !== AF_INET && family !== AF_INET6) return undefined;
  libc.inet_ntop(family, bytes.subarray(family === AF_INET ? 4 : 8), scratch, scratch.length);
  const port = ((bytes[2] as number) << 8) | (bytes[3] as number);
  return { address: stringIn(scratch), family: family === AF_INET ? 'IPv4' : 'IPv6', port };
}

/** @param call getsockname or getpeername */
export function addressOf(call: CFunction, fd: number): AddressInfo | undefined {
  const bytes = new Uint8Array(MAX_ADDRESS_BYTES);
  return call(fd, bytes, Int32Array.of(bytes.length)) === 0 ? decodeAddress(bytes) : undefined;
}

export function setOption(fd: number, level: number, name: number, value: number | boolean): void {
  checked(libc.setsockopt(fd, level, name, Int32Array.of(Number(value)), 4), 'setsockopt');
}
