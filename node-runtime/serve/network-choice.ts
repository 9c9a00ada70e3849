// Checks the options of `plumpos serve` that describe the network: the interface, the address range and the PCs.
import { PlumpError } from '../base/errors.ts';
import type { LanInterface } from '../linux/lan-interfaces.ts';
import { isDotted } from '../model/ipv4.ts';

/** The addresses that the server hands out, including both ends. */
export interface AddressRange {
  readonly first: string;
  readonly last: string;
}

/** What is known about this machine's interfaces. */
export interface Interfaces {
  readonly addressed: readonly LanInterface[];
  /** The names of all interfaces, with or without an address. */
  readonly names: readonly string[];
  /** Whether PCs are likely to be plugged into it, which excludes Wi-Fi and the bridges of containers. */
  isWired(name: string): boolean;
}

const numberOf = (address: string) => address.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0);

/** @throws PlumpError PLUMP_USAGE */
export function parseRange(text: string): AddressRange {
  const [first = '', last = '', ...rest] = text.trim().split(/\s*[-,]\s*/);
  if (isDotted(first) && isDotted(last) && rest.length === 0 && numberOf(first) <= numberOf(last))
    return { first, last };
  throw new PlumpError('PLUMP_USAGE', `--dhcp ${text}: a range is its first and its last address`, {
    hint: 'for example, --dhcp 192.168.77.50-192.168.77.250',
  });
}

/** Reads MAC addresses as Linux, Windows, switches and labels print them. @throws PlumpError PLUMP_USAGE */
export function parseMacs(lists: readonly string[]): string[] {
  const words = lists.flatMap((list) => list.split(/[\s,]+/)).filter((word) => word !== '');
  // An empty variable in a script must not mean that every PC may boot.
  if (lists.length > 0 && words.length === 0) throw new PlumpError('PLUMP_USAGE', '--only names no MAC address');
  return words.map((word) => {
    const digits = word.toLowerCase().replace(/[:.-]/g, '');
    if (/^[0-9a-f]{12}$/.test(digits)) return digits.replace(/(..)(?!$)/g, '$1:');
    throw new PlumpError('PLUMP_USAGE', `--only: '${word}' is not a MAC address such as 52:54:00:12:34:56`);
  });
}

/**
 * Returns the address to serve on. Without a name, it takes the interface of the range or else the only wired one.
 * @throws PlumpError PLUMP_INPUT if there is none, or more than one
 */
export function chooseInterface(all: Interfaces, name: string | undefined, range?: AddressRange): LanInterface {
  if (name !== undefined && !all.names.includes(name))
    throw new PlumpError('PLUMP_INPUT', `there is no interface '${name}'`, {
      hint: `this machine has ${all.names.filter((other) => other !== 'lo').join(', ') || 'none'}`,
    });
  const named = all.addressed.filter((lan) => name === undefined || lan.name === name);
  if (range !== undefined) return interfaceOfRange(named, name, range);
  const candidates = name === undefined ? named.filter((lan) => all.isWired(lan.name)) : named;
  const names = [...new Set(candidates.map((lan) => lan.name))];
  if (candidates[0] !== undefined && names.length === 1) return candidates[0];
  if (names.length > 1)
    throw new PlumpError('PLUMP_INPUT', `the PCs could be on ${names.join(' or ')}`, {
      hint: 'choose with --interface',
    });
  const problem = name === undefined ? 'no wired interface has a cable and' : `${name} lacks a cable or`;
  throw new PlumpError('PLUMP_INPUT', `${problem} an IPv4 address`, {
    hint: 'on a switch without a DHCP server, use --dhcp RANGE; --interface also selects Wi-Fi or a bridge',
  });
}

function interfaceOfRange(all: readonly LanInterface[], name: string | undefined, range: AddressRange): LanInterface {
  const [first, last] = [numberOf(range.first), numberOf(range.last)];
  const found = all.find(({ address, netmask, broadcast }) => {
    const network = (numberOf(address) & numberOf(netmask)) >>> 0;
    return network < first && last < numberOf(broadcast);
  });
  if (found !== undefined) return found;
  const subject = name === undefined ? 'no interface has a cable and an' : `${name} has no cable or no`;
  throw new PlumpError('PLUMP_INPUT', `${subject} address whose network contains ${range.first}-${range.last}`, {
    hint: `for example: sudo ip address add ${range.first.replace(/\d+$/, '1')}/24 dev ${name ?? 'INTERFACE'}`,
  });
}
