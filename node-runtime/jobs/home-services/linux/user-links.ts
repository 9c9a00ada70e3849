// Lets a user's own processes at home reach the addresses of her jobs. See "Network" in docs/reference/jobs.md.
import { existsSync, openSync, closeSync, writeFileSync } from 'node:fs';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import type { Log } from '../../../common/base/log.ts';
import { homeNetworkOf } from '../../job/core/addresses.ts';
import { GATEWAY, INNER_MAC, indexOf, linkNames, MTU, OUTER_MAC } from '../../job/linux/job-links.ts';
import { RouteSocket } from '../../job/linux/route-socket.ts';
import {
  addUserRule,
  addVeth,
  deleteLink,
  deleteUserRule,
  setLink,
  setLinkUpWithoutArp,
  setLocalRoute,
  setNeighbour,
  setRoute,
  setRouteOnLink,
} from '../../job/wire/rtnetlink.ts';
import type { NetworkNamespace } from '../../../system/linux/net/netns.ts';
import type { OverlayFirewall } from '../../../network/overlay/linux/overlay-firewall.ts';

/** The source addresses of the users. The network is reserved for documentation (RFC 5737). */
const SOURCE_PREFIX = '198.51.100.';
const MAX_LINKS = 254;
/** The overlay's end of a link: its number, and the user's uid in hexadecimal. */
const LINK_NAME = /^u(\d+)-([\da-f]+)$/;
/** A link's number is added to give its routing table. */
const FIRST_TABLE = 2_407_000;
const MACHINE: NetworkNamespace = { fresh: false, path: "the machine's own network", run: (action) => action() };

export function isUserAddress(address: string): boolean {
  return address.startsWith(SOURCE_PREFIX);
}

/**
 * Each user gets a veth pair into the overlay's namespace, where she counts as one of her jobs. Only her routing rule
 * leads to the gateway. Another user can bind a socket to the interface, but its packets then lack the gateway's MAC.
 */
export class UserLinks implements Disposable {
  readonly #overlay: NetworkNamespace;
  readonly #gate: OverlayFirewall;
  readonly #log: Log;
  /** The pairs of a uid and a network that this agent has connected, or has failed to. */
  readonly #known = new Set<string>();

  constructor(overlay: NetworkNamespace, gate: OverlayFirewall, log: Log) {
    this.#overlay = overlay;
    this.#gate = gate;
    this.#log = log;
  }

  /** Connects the user to the network of this job address. A failure is only logged, because few jobs need the link. */
  async connect(uid: number, jobAddress: string): Promise<void> {
    const network = homeNetworkOf(jobAddress);
    const key = `${uid} ${network}`;
    if (this.#known.has(key)) return;
    this.#known.add(key);
    try {
      const number = this.#numberFor(uid);
      const [name, source] = [`u${number}-${uid.toString(16)}`, `${SOURCE_PREFIX}${number}`];
      this.#connectMachine(uid, number, name, network);
      using socket = new RouteSocket(this.#overlay);
      const device = indexOf(this.#overlay, name);
      socket.send(setLink(name, 'up'));
      socket.send(setNeighbour(device, source, INNER_MAC));
      socket.send(setRoute(source, { device }));
      await this.#gate.placeOwnJob(source, [name], uid);
    } catch (error) {
      this.#log.warn("a user's processes cannot reach her jobs' addresses", { uid, error: messageOf(error) });
    }
  }

  /** The routes disappear with the links. */
  [Symbol.dispose](): void {
    using socket = new RouteSocket(MACHINE);
    for (const { number } of this.#links()) socket.send(deleteLink(machineEnd(number)), 'ENODEV');
    while (socket.send(deleteUserRule(), 'ENOENT', 'EOPNOTSUPP', 'EAFNOSUPPORT'));
  }

  #connectMachine(uid: number, number: number, peer: string, network: string): void {
    const [name, source, table] = [machineEnd(number), `${SOURCE_PREFIX}${number}`, FIRST_TABLE + number];
    using cleanUp = new DisposableStack();
    const socket = cleanUp.use(new RouteSocket(MACHINE));
    const overlayFd = cleanUp.adopt(openSync(this.#overlay.path, 'r'), closeSync);
    socket.send(addVeth({ name, mac: INNER_MAC }, { name: peer, mac: OUTER_MAC }, overlayFd, MTU), 'EEXIST');
    const ipv6Switch = `/proc/sys/net/ipv6/conf/${name}/disable_ipv6`;
    if (existsSync(ipv6Switch)) writeFileSync(ipv6Switch, '1');
    const device = indexOf(MACHINE, name);
    socket.send(setLinkUpWithoutArp(name));
    socket.send(setNeighbour(device, GATEWAY, OUTER_MAC));
    socket.send(setLocalRoute(device, source));
    socket.send(setRouteOnLink(network, { device, gateway: GATEWAY, source }, table));
    socket.send(addUserRule(uid, table), 'EEXIST');
    // The kernel acts as root when it checks the reverse path of a reply, and when it sends a reset.
    socket.send(addUserRule(0, table, source), 'EEXIST');
  }

  /** The links outlive the agent, so their names record which user has which number. */
  #numberFor(uid: number): number {
    const links = this.#links();
    const number = links.find((link) => link.uid === uid)?.number ?? Math.max(0, ...links.map((l) => l.number)) + 1;
    if (number > MAX_LINKS) throw new PlumpError('PLUMP_BUSY', `${MAX_LINKS} other users have links already`);
    return number;
  }

  #links(): { readonly number: number; readonly uid: number }[] {
    return linkNames(this.#overlay).flatMap((name) => {
      const [, number, uid = ''] = LINK_NAME.exec(name) ?? [];
      return number === undefined ? [] : { number: Number(number), uid: Number.parseInt(uid, 16) };
    });
  }
}

function machineEnd(number: number): string {
  return `plumpos${number}`;
}
