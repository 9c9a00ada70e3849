import os from 'node:os';
import type { Clock } from '../base/clock.ts';
import { PlumpError } from '../base/errors.ts';
import { Listeners } from '../base/listeners.ts';
import type { Check, NicStatus } from '../model/status.ts';
import { isEthernetLike } from '../linux/ethernet-like.ts';
import { readText } from '../linux/read-text.ts';
import { unaddressedNics } from './linux/unusable-nics.ts';

const POLL_INTERVAL_MS = 1000;

/** NICs that somebody else manages, looked at now and then. Nothing is ever changed on them. */
export class ObservedNics implements AsyncDisposable {
  readonly #clock: Clock;
  readonly #listeners = new Listeners();
  #observed = look();
  #timer: Disposable | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#again();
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
    throw new PlumpError('PLUMP_DENIED', `the addresses of this PC are its owner's: ${nic} is left alone`);
  }

  onChange(changed: () => void): Disposable {
    return this.#listeners.add(changed);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#timer?.[Symbol.dispose]();
  }

  /** With the name that is told: it may be changed, too. */
  #text(): string {
    return JSON.stringify([this.#observed, os.hostname()]);
  }

  #again(): void {
    this.#timer = this.#clock.after(POLL_INTERVAL_MS, () => {
      const before = this.#text();
      this.#observed = look();
      if (this.#text() !== before) this.#listeners.tell();
      this.#again();
    });
  }
}

/** Interfaces of a head that have an IPv4 address. */
export interface Observed {
  readonly nics: readonly NicStatus[];
  /** Interfaces that have an address, but lead to no LAN by a network card. */
  readonly leftOut: readonly string[];
}

/** What of these interfaces (as os.networkInterfaces() gives them) members are met on. */
export function observe(
  interfaces: NodeJS.Dict<os.NetworkInterfaceInfo[]>,
  isLan: (name: string) => boolean,
): Observed {
  const all = Object.entries(interfaces).flatMap(([name, addresses = []]) => {
    const ipv4 = addresses.find((one) => one.family === 'IPv4');
    return ipv4 === undefined || ipv4.internal ? [] : [{ name, ipv4 }];
  });
  return {
    nics: all.flatMap(({ name, ipv4 }) => (isLan(name) ? [nicOf(name, ipv4)] : [])),
    leftOut: all.flatMap(({ name }) => (isLan(name) ? [] : [name])),
  };
}

function nicOf(name: string, { mac, address, cidr }: os.NetworkInterfaceInfo): NicStatus {
  const prefix = Number(cidr?.split('/')[1] ?? 32);
  return { name, mac, driver: '', carrier: carrier(name), state: 'unmanaged', address, prefix };
}

function look(): Observed {
  return observe(os.networkInterfaces(), isEthernetLike);
}

/** Why there is none; the addresses are the owner's, so that nothing else can be wrong with them. */
export function observedChecks({ nics, leftOut }: Observed): Check[] {
  if (nics.length > 0) return [];
  const others =
    leftOut.length === 0
      ? 'no interface has one'
      : `${leftOut.join(', ')} lead${leftOut.length === 1 ? 's' : ''} to no card`;
  const wanted = 'an IPv4 address on a network card (or on a bridge, bond or VLAN over one) is needed';
  return [{ name: 'network', ok: false, text: `${wanted}: ${others}` }];
}

function carrier(name: string): boolean {
  return readText(`/sys/class/net/${name}/carrier`).trim() === '1';
}
