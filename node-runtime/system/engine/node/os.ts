// node:os.
import { ERRNO, SIGNALS } from '../constants.ts';
import { checked, systemError } from '../errors.ts';
import { errno, host, libc, pointerAt, stringAt, stringIn } from '../host.ts';
import { AF_INET, decodeAddress } from '../socket-address.ts';
import { readFileSync } from './fs.ts';

const UTSNAME_FIELD_BYTES = 65;
const CLOCK_BOOTTIME = 7;
const AF_PACKET = 17;
const [IFF_UP_AND_RUNNING, IFF_LOOPBACK] = [0x41, 0x8];

export const constants = { errno: ERRNO, signals: SIGNALS };

function unameField(index: number): string {
  const fields = new Uint8Array(6 * UTSNAME_FIELD_BYTES);
  checked(libc.uname(fields), 'uname');
  return stringIn(fields.subarray(index * UTSNAME_FIELD_BYTES));
}

export const hostname = () => unameField(1);
export const release = () => unameField(2);
export const version = () => unameField(3);
export const machine = () => unameField(4);
export const homedir = () => process.env['HOME'] ?? '/';
export const tmpdir = () => process.env['TMPDIR'] ?? '/tmp';
export const uptime = () => libc.engine_microseconds(CLOCK_BOOTTIME) / 1e6;

export function totalmem(): number {
  return 1024 * Number(/^MemTotal: +(\d+)/.exec(String(readFileSync('/proc/meminfo')))?.[1]);
}

export function availableParallelism(): number {
  const mask = new Uint32Array(32);
  checked(libc.sched_getaffinity(0, mask.byteLength, mask), 'sched_getaffinity');
  return mask.reduce((count, word) => count + word.toString(2).replaceAll('0', '').length, 0);
}

/** -1 is a valid priority, so only errno shows a failure. */
export function getPriority(pid = 0): number {
  errno[0] = 0;
  const priority = libc.getpriority(0, pid);
  if (errno[0] !== 0) throw systemError('getpriority');
  return priority;
}

/** Takes (pid, priority) or (priority). */
export function setPriority(...args: number[]): void {
  checked(libc.setpriority(0, args.length > 1 ? args[0] : 0, args.at(-1)), 'setpriority');
}

interface InterfaceAddress {
  readonly name: string;
  readonly flags: number;
  readonly address: Uint8Array;
  readonly netmask: Uint8Array;
}

/** Each of the first five fields of a `struct ifaddrs` takes the space of a pointer. */
function interfaceAddresses(): InterfaceAddress[] {
  const list = new BigUint64Array(1);
  checked(libc.getifaddrs(list), 'getifaddrs');
  const copy = (address: number) =>
    new Uint8Array(address === 0 ? new ArrayBuffer(0) : host.memoryAt(address, 28).slice());
  const found: InterfaceAddress[] = [];
  for (let entry = Number(list[0]); entry !== 0; entry = pointerAt(entry)) {
    const field = (index: number) => pointerAt(entry + index * host.pointerBytes);
    found.push({ name: stringAt(field(1)), flags: field(2), address: copy(field(3)), netmask: copy(field(4)) });
  }
  libc.freeifaddrs(list[0]);
  return found;
}

export function networkInterfaces(): Record<string, object[]> {
  const all = interfaceAddresses().filter(({ flags }) => (flags & IFF_UP_AND_RUNNING) === IFF_UP_AND_RUNNING);
  const result: Record<string, object[]> = {};
  for (const { name, flags, address: bytes, netmask } of all) {
    const { address, family } = decodeAddress(bytes) ?? {};
    if (address === undefined) continue;
    const link = all.find((other) => other.name === name.split(':')[0] && other.address[0] === AF_PACKET);
    const mac = Array.from(link?.address.subarray(12, 18) ?? new Uint8Array(6), (byte) => byte.toString(16));
    const mask = bytes[0] === AF_INET ? netmask.subarray(4, 8) : netmask.subarray(8, 24);
    const prefix = mask.reduce((bits, byte) => bits + Math.clz32(~(byte << 24)), 0);
    (result[name] ??= []).push({
      address,
      netmask: decodeAddress(netmask)?.address,
      family,
      mac: mac.map((digits) => digits.padStart(2, '0')).join(':'),
      internal: (flags & IFF_LOOPBACK) !== 0,
      cidr: `${address}/${prefix}`,
    });
  }
  return result;
}
