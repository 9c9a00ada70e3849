// Manages all NICs of a node: follows hotplug, gives each NIC its address plan, and writes the host name and
// resolv.conf from the leases.
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import { Listeners } from '../../common/base/listeners.ts';
import { isLinkLocal } from '../../common/model/net/ipv4.ts';
import type { NodeConfig } from '../../common/model/member/node-config.ts';
import { parseStaticAddress } from '../../common/model/net/static-address.ts';
import type { Check, NicStatus } from '../../common/model/member/status.ts';
import { isWiredNic, isWireless, type Link, readLinks, watchLinks } from '../../system/linux/net/links.ts';
import { driverlessNics, WIFI_CLASS } from './linux/unusable-nics.ts';
import { ManagedNic, type NicPlan } from './managed-nic.ts';
import type { NicDeps } from './nic-deps.ts';
import { NicPlans } from './nic-plans.ts';
import { resolverText } from './resolver.ts';

export interface NicsDeps extends NicDeps {
  readonly config: Pick<NodeConfig, 'addresses' | 'noDhcp' | 'hostname' | 'wifi'>;
  readonly scratch: string;
  /** Selects the NICs to manage. The default is every wired NIC, and Wi-Fi if the image has a network for it. */
  readonly accept?: (name: string) => boolean;
  readonly udhcpc?: readonly string[];
  /** The system files that are written from leases. Tests leave them out. */
  readonly files?: { readonly resolver?: string; readonly hostname?: string };
}

const FILES = { resolver: '/etc/resolv.conf', hostname: '/proc/sys/kernel/hostname' };
/** The screen asks every few seconds, and reading all PCI devices is slow on an old PC. */
const DRIVERLESS_TTL_MS = 60_000;

/** The NICs of a node, including those added later. Each has its own DHCP client, and none waits for another. */
export class Nics implements AsyncDisposable {
  readonly #deps: NicsDeps;
  readonly #nics = new Map<string, ManagedNic>();
  readonly #listeners = new Listeners();
  readonly #plans: NicPlans;
  readonly #watch: Disposable;
  /** The host name sent to DHCP servers. The machine uses it until a server assigns another one. */
  #ownName: string | undefined;
  #hostnameAssigned = false;
  #driverless: { readonly ids: readonly string[]; readonly nics: number; readonly atMs: number } | undefined;
  readonly #written = new Map<string, string>();

  constructor(deps: NicsDeps) {
    this.#deps = deps;
    this.#ownName = deps.config.hostname;
    this.#plans = new NicPlans(deps.config, path.join(deps.scratch, 'addresses.json'));
    for (const text of this.#plans.problems) deps.publish('nic.bad-argument', text);
    this.#watch = watchLinks(deps.clock, () => this.#scan());
    this.#scan();
  }

  /** Lists the NICs in the kernel's order. */
  list(): readonly NicStatus[] {
    return [...this.#nics.values()].map((nic) => nic.status());
  }

  /** Lists the PCI IDs of the NICs that have no driver. */
  driverless(): readonly string[] {
    const now = this.#deps.clock.now();
    if (this.#driverless?.nics !== this.#nics.size || now - this.#driverless.atMs > DRIVERLESS_TTL_MS)
      this.#driverless = { ids: driverlessNics(), nics: this.#nics.size, atMs: now };
    return this.#driverless.ids;
  }

  /** Whether this PC has no NIC but a Wi-Fi card, which it cannot use. */
  hasUnusedWifi(): boolean {
    return this.#nics.size === 0 && driverlessNics(undefined, WIFI_CLASS).length > 0;
  }

  /** Reports fixed addresses that are invalid or that name a missing NIC. */
  checks(): Check[] {
    const missing = this.#plans.fixedNics.filter((name) => !this.#nics.has(name));
    const texts = [
      ...this.#plans.problems,
      ...missing.map((name) => `an address is set for ${name}, but there is no such NIC`),
    ];
    return texts.map((text) => ({ name: 'network', ok: false, text }));
  }

  onChange(changed: () => void): Disposable {
    return this.#listeners.add(changed);
  }

  /**
   * Sets a fixed address in place of a lease.
   * @throws PlumpError PLUMP_CONFIG if the NIC does not exist or the address is invalid
   */
  async setAddress(name: string, cidr: string, gateway: string | undefined): Promise<void> {
    const nic = this.#nics.get(name);
    if (!nic)
      throw new PlumpError('PLUMP_CONFIG', `cannot set an address: there is no NIC '${name}'`, {
        hint: `available NICs: ${[...this.#nics.keys()].join(', ') || 'none'}`,
      });
    const plan: NicPlan = { kind: 'static', ...parseStaticAddress(cidr, gateway) };
    this.#plans.setTyped(name, cidr, gateway);
    nic.replan(plan);
  }

  /** Releases all leases. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#watch[Symbol.dispose]();
    await Promise.all([...this.#nics.values()].map((nic) => nic[Symbol.asyncDispose]()));
  }

  #scan(): void {
    const hasWifi = this.#deps.config.wifi !== undefined;
    const links = readLinks(this.#deps.accept ?? ((name) => isWiredNic(name) || (hasWifi && isWireless(name))));
    for (const [name, nic] of this.#nics) {
      if (links.some((link) => link.name === name && identityOf(link) === nic.identity)) continue;
      this.#nics.delete(name);
      this.#deps.publish('nic.gone', `${name} is gone`, { nic: name });
      void nic[Symbol.asyncDispose]();
      this.#changed();
    }
    for (const link of links) {
      const known = this.#nics.get(link.name);
      if (known) known.linkChanged(link);
      else this.#nics.set(link.name, this.#manage(link));
    }
    this.#preferCable();
  }

  /** A cable without a DHCP server or a fixed address probably leads nowhere. */
  #preferCable(): void {
    const isCable = ({ wifi, carrier, address }: NicStatus) => !wifi && carrier && !!address && !isLinkLocal(address);
    const hasCable = this.list().some(isCable);
    for (const nic of this.#nics.values()) if (nic.status().wifi) nic.setStandby(hasCable);
  }

  #manage(link: Link): ManagedNic {
    const { clock, log, run, scratch, publish } = this.#deps;
    this.#ownName ??= nameFromMac(link.mac);
    const udhcpc = this.#deps.udhcpc ?? ['udhcpc'];
    const deps = { clock, log, run, scratch, publish, udhcpc, hostname: this.#ownName };
    const more = { random: () => this.#deps.random(), onChange: () => this.#changed() };
    return new ManagedNic({ ...deps, ...more }, link, this.#plans.planFor(link.name));
  }

  #changed(): void {
    this.#preferCable();
    const terms = [...this.#nics.values()].flatMap((nic) => nic.terms ?? []);
    const files = this.#deps.files ?? FILES;
    if (terms.length > 0) this.#write(files.resolver, resolverText(terms));
    if (this.#deps.config.hostname === undefined) this.#adoptHostname(terms.flatMap(({ hostname }) => hostname ?? []));
    this.#listeners.notify();
  }

  /**
   * Adopts the first host name that a server assigns. Servers echo the name we sent, so only a different name counts as
   * assigned.
   */
  #adoptHostname(offered: readonly string[]): void {
    if (this.#hostnameAssigned) return;
    const given = offered.find((name) => name !== this.#ownName);
    this.#hostnameAssigned = given !== undefined;
    this.#write((this.#deps.files ?? FILES).hostname, given ?? this.#ownName ?? '');
  }

  #write(file: string | undefined, text: string): void {
    if (file === undefined || text === '' || text.trim() === this.#written.get(file)) return;
    try {
      writeFileSync(file, text);
      this.#written.set(file, text.trim());
    } catch (error) {
      this.#deps.log.warn('cannot write a system file from the DHCP lease', { file, why: messageOf(error) });
    }
  }
}

function identityOf({ index, mac }: Link): string {
  return `${index} ${mac}`;
}

/** The default host name. It is stable across boots and differs from NIC to NIC. */
function nameFromMac(mac: string): string {
  return `plump-${mac.replaceAll(':', '').slice(-6)}`;
}
