// Checks the options of `plumpos serve` that describe the network: the interface, the address range and the PCs.
import { PlumpError } from '../../common/base/errors.ts';
import { shellWord } from '../../common/base/shell-word.ts';
import type { LanInterface } from '../../system/linux/net/lan-interfaces.ts';
import { runCommand } from '../../system/linux/process/run-command.ts';
import { addressNumber, isDotted } from '../../common/model/net/ipv4.ts';
import { addressCommand } from '../../network/nic/linux/address-advice.ts';
import { readAddresses } from '../../network/nic/linux/addresses.ts';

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
  /** The interfaces that the PCs may be on, with or without an address. */
  readonly likely: readonly string[];
  isWired(name: string): boolean;
  /** See {@link addressHint}. */
  addressHint(name: string, cidr: string): Promise<string>;
}

const EXAMPLE_RANGE = '192.168.77.50-192.168.77.250';

/** @throws PlumpError PLUMP_USAGE */
export function parseRange(text: string): AddressRange {
  const [first = '', last = '', ...rest] = text.trim().split(/\s*[-,]\s*/);
  if (isDotted(first) && isDotted(last) && rest.length === 0 && addressNumber(first) <= addressNumber(last))
    return { first, last };
  throw new PlumpError('PLUMP_USAGE', `--dhcp ${text}: a range is its first and its last address`, {
    hint: `for example, --dhcp ${EXAMPLE_RANGE}`,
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
export async function chooseInterface(
  all: Interfaces,
  name: string | undefined,
  range?: AddressRange,
): Promise<LanInterface> {
  if (name !== undefined && !all.names.includes(name))
    throw new PlumpError('PLUMP_INPUT', `there is no interface '${name}'`, {
      hint: `this machine has ${all.names.filter((other) => other !== 'lo').join(', ') || 'none'}`,
    });
  const named = all.addressed.filter((lan) => name === undefined || lan.name === name);
  if (range !== undefined) return named.find((lan) => contains(lan, range)) ?? (await refuseRange(all, name, range));
  const candidates = name === undefined ? named.filter((lan) => all.isWired(lan.name)) : named;
  const names = [...new Set(candidates.map((lan) => lan.name))];
  if (candidates[0] !== undefined && names.length === 1) return candidates[0];
  if (names.length > 1)
    throw new PlumpError('PLUMP_INPUT', `the PCs could be on ${names.join(' or ')}`, {
      hint: 'choose with --interface',
    });
  const problem = name === undefined ? 'no wired interface has a cable and' : `${name} lacks a cable or`;
  throw new PlumpError('PLUMP_INPUT', `${problem} an IPv4 address`, {
    hint: `--interface also selects Wi-Fi or a bridge. On a switch without a DHCP server: sudo plumpos serve${name === undefined ? '' : ` --interface ${shellWord(name)}`} --dhcp ${EXAMPLE_RANGE}`,
  });
}

function contains({ address, netmask, broadcast }: LanInterface, { first, last }: AddressRange): boolean {
  const network = (addressNumber(address) & addressNumber(netmask)) >>> 0;
  return network < addressNumber(first) && addressNumber(last) < addressNumber(broadcast);
}

async function refuseRange(all: Interfaces, name: string | undefined, range: AddressRange): Promise<never> {
  const subject = name === undefined ? 'no interface has a cable and an' : `${name} has no cable or no`;
  const wired = all.likely.filter((other) => all.isWired(other));
  const unaddressed = wired.filter((other) => !all.addressed.some((lan) => lan.name === other));
  const [nic, ...more] = name === undefined ? (unaddressed.length > 0 ? unaddressed : wired) : [name];
  const choose = nic === undefined ? 'plug in the cable' : `choose ${[nic, ...more].join(' or ')} with --interface`;
  throw new PlumpError('PLUMP_INPUT', `${subject} address whose network contains ${range.first}-${range.last}`, {
    hint: nic === undefined || more.length > 0 ? choose : await all.addressHint(nic, serverAddress(range)),
  });
}

/** Returns the first address of the smallest network around the range that is at least a /24. */
function serverAddress({ first, last }: AddressRange): string {
  const prefix = Math.min(24, Math.clz32((addressNumber(first) - 1) ^ (addressNumber(last) + 1)));
  const address = addressNumber(first) - (addressNumber(first) % 2 ** (32 - prefix)) + 1;
  return `${[24, 16, 8, 0].map((shift) => (address >>> shift) & 255).join('.')}/${prefix}`;
}

/** Says how the interface gets this address, unless it has a lease and so must not get a second DHCP server. */
export async function addressHint(name: string, cidr: string): Promise<string> {
  const addresses = await readAddresses(runCommand, name).catch(() => []);
  if (addresses.some(({ leased }) => leased)) return `${name} has an address from a DHCP server, so leave --dhcp out`;
  return `to give it one: ${await addressCommand(name, cidr)}`;
}
