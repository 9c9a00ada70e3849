// Watches the NICs of a head. Their addresses belong to the machine's owner, so they are only read.
import os from 'node:os';
import type { Clock } from '../../common/base/clock.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { Listeners } from '../../common/base/listeners.ts';
import { pollAfter } from '../../common/base/paced-polls.ts';
import type { Check, NicStatus } from '../../common/model/member/status.ts';
import { isEthernetLike } from '../../system/linux/net/ethernet-like.ts';
import { readLinkKind } from '../../system/linux/net/links.ts';
import { readText } from '../../system/linux/files/read-text.ts';
import { unaddressedNics } from './linux/unusable-nics.ts';

const POLL_INTERVAL_MS = 1000;

/** Polls NICs that the operating system manages, and never changes them. */
export class ObservedNics implements AsyncDisposable {
  readonly #clock: Clock;
  readonly #listeners = new Listeners();
  #observed = scan();
  #timer: Disposable | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#schedulePoll();
  }

  list(): readonly NicStatus[] {
    return this.#observed.nics;
  }

  /** Lists the wired NICs that have a cable but no IPv4 address. */
  unaddressed(): readonly string[] {
    const { nics, leftOut } = this.#observed;
    // An address with a label is listed as `eth0:1`.
    return unaddressedNics([...nics.map(({ name }) => name), ...leftOut].map((name) => name.replace(/:.*/, '')));
  }

  checks(): Check[] {
    return observedChecks(this.#observed);
  }

  /** @throws PlumpError PLUMP_DENIED always */
  async setAddress(nic: string, _cidr?: string, _gateway?: string): Promise<void> {
    throw new PlumpError(
      'PLUMP_DENIED',
      `cannot set the address of ${nic}: on a head, use the system's network settings`,
    );
  }

  onChange(changed: () => void): Disposable {
    return this.#listeners.add(changed);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#timer?.[Symbol.dispose]();
  }

  /** Includes the host name, which is announced to other members and can change too. */
  #snapshot(): string {
    return JSON.stringify([this.#observed, os.hostname()]);
  }

  #schedulePoll(): void {
    this.#timer = pollAfter(this.#clock, POLL_INTERVAL_MS, () => {
      const before = this.#snapshot();
      this.#observed = scan();
      if (this.#snapshot() !== before) this.#listeners.notify();
      this.#schedulePoll();
    });
  }
}

/** The interfaces of a head that have an IPv4 address. */
export interface Observed {
  readonly nics: readonly NicStatus[];
  /** Interfaces that have an address but do not reach a LAN through a NIC. */
  readonly leftOut: readonly string[];
}

/** Selects the interfaces on which members can be found, from the result of `os.networkInterfaces()`. */
export function observe(
  interfaces: NodeJS.Dict<os.NetworkInterfaceInfo[]>,
  isLan: (name: string) => boolean,
): Observed {
  const all = Object.entries(interfaces).flatMap(([name, addresses = []]) => {
    const ipv4 = addresses.find((entry) => entry.family === 'IPv4');
    return ipv4 === undefined || ipv4.internal ? [] : [{ name, ipv4 }];
  });
  return {
    nics: all.flatMap(({ name, ipv4 }) => (isLan(name) ? [nicOf(name, ipv4)] : [])),
    leftOut: all.flatMap(({ name }) => (isLan(name) ? [] : [name])),
  };
}

function nicOf(name: string, { mac, address, cidr }: os.NetworkInterfaceInfo): NicStatus {
  const prefix = Number(cidr?.split('/')[1] ?? 32);
  return { name, mac, driver: '', carrier: carrier(name), state: 'unmanaged', address, prefix, ...readLinkKind(name) };
}

function scan(): Observed {
  return observe(os.networkInterfaces(), isEthernetLike);
}

/** Explains why no interface is usable. The owner manages the addresses, so nothing else is checked. */
export function observedChecks({ nics, leftOut }: Observed): Check[] {
  if (nics.length > 0) return [];
  const others =
    leftOut.length === 0
      ? 'no interface has one'
      : `${leftOut.join(', ')} ${leftOut.length === 1 ? 'is' : 'are'} not backed by a NIC`;
  const requirement = 'an IPv4 address on a NIC (or on a bridge, bond or VLAN over one) is needed';
  return [{ name: 'network', ok: false, text: `${requirement}: ${others}` }];
}

function carrier(name: string): boolean {
  return readText(`/sys/class/net/${name}/carrier`).trim() === '1';
}
