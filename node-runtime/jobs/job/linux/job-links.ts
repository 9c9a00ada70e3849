// Sets up the network of each job: its namespace, its veth pair, the tunnel to its home and the routes between them.
import { dlopen } from 'node:ffi';
import { closeSync, existsSync, openSync, readdirSync, writeFileSync } from 'node:fs';
import { PlumpError } from '../../../common/base/errors.ts';
import { labLinkProgram } from '../../../system/linux/net/lab-links.ts';
import { type NetworkNamespace, openNamespace, removeNamespace } from '../../../system/linux/net/netns.ts';
import { runCommand } from '../../../system/linux/process/run-command.ts';
import {
  addAddress,
  addRule,
  addTunnel,
  addVeth,
  deleteLink,
  deleteRoute,
  deleteRule,
  setLink,
  setNeighbour,
  setRoute,
} from '../wire/rtnetlink.ts';
import { RouteSocket } from './route-socket.ts';

/** The overlay's MTU minus the tunnel header. */
export const MTU = 1380;
/** The MAC addresses are the same on every host, so that a migration changes nothing inside the job. */
export const OUTER_MAC = '02:00:00:00:00:01';
export const INNER_MAC = '02:00:00:00:00:02';
/** Every job's default gateway. The address exists on no real network. */
export const GATEWAY = '169.254.1.1';
/** The base numbers of a tunnel's two routing tables. Its interface index is added, and indexes grow with every job. */
const TO_JOBS = 100_000;
const TO_PEER = 2 ** 30;
/** A veth that has not disappeared with its namespace after this time is deleted. */
const DELETE_DELAY_MS = 3000;

const { functions: libc } = dlopen(null, { if_nametoindex: { arguments: ['string'], return: 'u32' } });

/** The network objects of one copy of a job on this host. */
export interface JobLinkNames {
  /** The path of its network namespace. */
  readonly namespace: string;
  /** The outer end of its veth pair, in the overlay's namespace. */
  readonly veth: string;
}

/** The names contain the generation, because two copies of a job can be on one host at the same time. */
export function jobLinkNames(id: string, generation: number): JobLinkNames {
  // An interface name has at most 15 characters, and each checkpoint of a job uses up a generation.
  const separator = generation < 100_000 ? '-' : '';
  return { namespace: `/run/netns/j${id}-${generation}`, veth: `v${id}${separator}${generation}` };
}

export function isVeth(name: string): boolean {
  return name.startsWith('v');
}

const TUNNEL = /^pj[0-9a-f]{12}$/;

/** A tunnel is named after the last 48 bits of the member's overlay address. */
function tunnelName(member: string): string {
  const groups = member.split(':').slice(-3);
  return `pj${groups.map((group) => group.padStart(4, '0')).join('')}`;
}

/** Manages the veth pairs, tunnels and routes in the overlay's namespace. Every operation is idempotent. */
export class JobLinks implements Disposable {
  readonly #overlay: NetworkNamespace;
  readonly #overlayFd: number;
  readonly #socket: RouteSocket;
  readonly #self: string;
  /** The tunnels that are known to be complete. An earlier agent may have been killed while it created one. */
  readonly #tunnels = new Set<string>();
  /** The removed veths that may still exist, with the timers that delete them. */
  readonly #removed = new Map<string, NodeJS.Timeout>();

  constructor(overlay: NetworkNamespace, self: string) {
    this.#overlay = overlay;
    this.#overlayFd = openSync(overlay.path, 'r');
    this.#socket = new RouteSocket(overlay);
    this.#self = self;
    // New interfaces forward all IPv4 packets. The overlay's firewall decides where a job may send them.
    overlay.run(() => {
      for (const [name, value] of [
        ['default/forwarding', '1'],
        ['default/rp_filter', '0'],
        ['all/rp_filter', '0'],
        // Packets between two jobs on one host leave their home through the tunnel by which they came.
        ['default/send_redirects', '0'],
        ['all/send_redirects', '0'],
      ])
        writeFileSync(`/proc/sys/net/ipv4/conf/${name}`, value ?? '');
      writeFileSync('/proc/sys/net/ipv6/conf/default/disable_ipv6', '1');
    });
  }

  [Symbol.dispose](): void {
    for (const veth of this.#removed.keys()) this.#deleteVeth(veth);
    this.#socket[Symbol.dispose]();
    closeSync(this.#overlayFd);
  }

  /** Creates a new network namespace for a job. The outer end of its veth pair stays down. */
  async make({ namespace, veth }: JobLinkNames, address: string): Promise<void> {
    this.#deleteVeth(veth);
    this.#deleteRules(veth);
    if (existsSync(namespace)) removeNamespace(namespace);
    using inside = openNamespace(namespace);
    inside.run(() => writeFileSync('/proc/sys/net/ipv6/conf/default/disable_ipv6', '1'));
    using socket = new RouteSocket(inside);
    socket.send(addVeth({ name: 'eth0', mac: INNER_MAC }, { name: veth, mac: OUTER_MAC }, this.#overlayFd, MTU));
    const device = indexOf(inside, 'eth0');
    socket.send(setLink('lo', 'up'));
    socket.send(setLink('eth0', 'up'));
    socket.send(addAddress(device, address));
    socket.send(setRoute(GATEWAY, { device }));
    socket.send(setRoute('default', { gateway: GATEWAY }));
    socket.send(setNeighbour(device, GATEWAY, OUTER_MAC));
  }

  /**
   * Connects the job's network. If the job's home is another member, all of its packets go into `tunnel`. Without a
   * tunnel they follow this member's own routes.
   */
  async linkUp({ veth }: JobLinkNames, address: string, tunnel: string | undefined): Promise<void> {
    const device = indexOf(this.#overlay, veth);
    const index = tunnel === undefined ? undefined : indexOf(this.#overlay, tunnel);
    // The rule comes first, so that no packet of the job follows this member's own routes.
    if (index !== undefined) this.#socket.send(addRule(veth, TO_PEER + index), 'EEXIST');
    this.#socket.send(setLink(veth, 'up'));
    this.#socket.send(setNeighbour(device, address, INNER_MAC));
    this.#socket.send(setRoute(address, { device }, index === undefined ? undefined : TO_JOBS + index));
  }

  /** Disconnects the job's network. */
  async linkDown({ veth }: JobLinkNames): Promise<void> {
    this.#socket.send(setLink(veth, 'down'));
  }

  /**
   * Deleting a link would block the agent for tens of milliseconds, so the veth is set down and the kernel deletes it
   * together with the namespace. A socket with unsent data can keep the namespace alive, hence the timer.
   */
  async remove({ namespace, veth }: JobLinkNames): Promise<void> {
    if (!this.#removed.has(veth) && this.#socket.send(setLink(veth, 'down'), 'ENODEV'))
      this.#removed.set(veth, setTimeout(() => this.#deleteVeth(veth), DELETE_DELAY_MS).unref());
    this.#deleteRules(veth);
    removeNamespace(namespace);
  }

  /** Returns the name of the tunnel to a member, and creates the tunnel if it is missing. */
  async tunnel(member: string): Promise<string> {
    const name = tunnelName(member);
    if (this.#tunnels.has(name)) return name;
    // Create it in the overlay's namespace. A tunnel that is moved there still looks for its peer in the original one.
    const standIn = labLinkProgram('ip6tnl');
    if (standIn !== undefined) await this.#overlay.run(() => runCommand(standIn, [name, this.#self, member]));
    else this.#socket.send(addTunnel(name, this.#self, member), 'EEXIST');
    const device = indexOf(this.#overlay, name);
    this.#socket.send(setLink(name, 'up', MTU));
    this.#socket.send(setRoute('default', { device }, TO_PEER + device));
    this.#socket.send(addRule(name, TO_JOBS + device), 'EEXIST');
    this.#tunnels.add(name);
    return name;
  }

  /** Removes all tunnels except those to these members. */
  async keepTunnels(members: readonly string[]): Promise<void> {
    const needed = new Set(members.map(tunnelName));
    for (const name of linkNames(this.#overlay)) {
      if (!TUNNEL.test(name) || needed.has(name)) continue;
      this.#tunnels.delete(name);
      this.#deleteRules(name);
      this.#socket.send(deleteLink(name), 'ENODEV');
    }
  }

  /** Routes a job's address at home. While the veth is down the route is a blackhole, which {@link linkUp} replaces. */
  async route(address: string, to: { readonly device: string } | 'nowhere'): Promise<void> {
    // The kernel refuses a route through an interface that is down.
    const isRouted =
      to !== 'nowhere' &&
      this.#socket.send(setRoute(address, { device: indexOf(this.#overlay, to.device) }), 'ENETDOWN');
    if (!isRouted) this.#socket.send(setRoute(address, 'blackhole'));
  }

  /** Removes the route of a job's address at home. */
  async unroute(address: string): Promise<void> {
    this.#socket.send(deleteRoute(address), 'ESRCH');
  }

  #deleteVeth(veth: string): void {
    clearTimeout(this.#removed.get(veth));
    this.#removed.delete(veth);
    this.#socket.send(deleteLink(veth), 'ENODEV');
  }

  /** An interface can have several rules: one for each tunnel that it has used. */
  #deleteRules(device: string): void {
    while (this.#socket.send(deleteRule(device), 'ENOENT'));
  }
}

export function indexOf(namespace: NetworkNamespace, device: string): number {
  const index = namespace.run(() => libc.if_nametoindex(device));
  if (index === 0) throw new PlumpError('PLUMP_SYSTEM', `the interface ${device} does not exist in ${namespace.path}`);
  return index;
}

export function linkNames(namespace: NetworkNamespace): string[] {
  return namespace.run(() => readdirSync('/proc/sys/net/ipv4/conf'));
}
