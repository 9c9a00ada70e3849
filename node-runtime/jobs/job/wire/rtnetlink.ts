// Encodes the rtnetlink(7) requests that build a job's network, for a little-endian machine.
import { encodeAttribute as attribute, ipv4Bytes, ipv6Bytes, NLM_F } from '../../../system/linux/net/netlink.ts';

/** One request, without its netlink header. */
export interface RouteRequest {
  /** What it does, in the words of an error message: `cannot add link eth0`. */
  readonly what: string;
  readonly type: number;
  readonly flags: number;
  readonly body: Buffer;
}

const RTM = { newLink: 16, delLink: 17, newAddress: 20, newRoute: 24, delRoute: 25, newNeighbour: 28 } as const;
const RTM_NEWRULE = 32;
const RTM_DELRULE = 33;
const CREATE = NLM_F.create | NLM_F.exclusive;
const REPLACE = NLM_F.create | NLM_F.replace;
const AF_INET = 2;

const IFLA = { address: 1, name: 3, mtu: 4, linkInfo: 18, namespaceFd: 28 } as const;
const IFLA_INFO = { kind: 1, data: 2 } as const;
const IFLA_IPTUN = { local: 2, remote: 3, ttl: 4, flags: 8, protocol: 9 } as const;
const VETH_INFO_PEER = 1;
const IFF_UP = 1;
const IFF_NOARP = 0x80;
const IP6_TNL_F_IGN_ENCAP_LIMIT = 1;
const IPPROTO_IPIP = 4;
const HOP_LIMIT = 64;
const IFA_LOCAL = 2;
const NDA = { destination: 1, mac: 2 } as const;
const NUD_PERMANENT = 0x80;
const RTA = { destination: 1, device: 4, gateway: 5, source: 7, table: 15 } as const;
const RTN = { any: 0, unicast: 1, local: 2, blackhole: 6 } as const;
const RT_SCOPE = { universe: 0, link: 253, host: 254, any: 255 } as const;
const RTPROT_KERNEL = 2;
const RTPROT_BOOT = 3;
const RTNH_F_ONLINK = 4;
export const RT_TABLE_MAIN = 254;
export const RT_TABLE_LOCAL = 255;
const FRA = { destination: 1, source: 2, inputName: 3, priority: 6, table: 15, uids: 20, protocol: 21 } as const;
const FR_ACT_TO_TBL = 1;
/** All rules have one priority, because the kernel recognises a duplicate only then. It precedes the main table's. */
const RULE_PRIORITY = 1000;
/** The rules for users are among the machine's own, so their priority is one that other programs are unlikely to use. */
const USER_RULE_PRIORITY = 2407;

interface AddressSelector {
  readonly from?: string;
  readonly to?: string;
}

/** One end of a veth pair. */
export interface VethEnd {
  readonly name: string;
  readonly mac: string;
}

/** Creates a veth pair whose second end is in the network namespace that `namespaceFd` refers to. */
export function addVeth(here: VethEnd, peer: VethEnd, namespaceFd: number, mtu: number): RouteRequest {
  const end = ({ name, mac }: VethEnd) => [
    linkHeader(),
    attribute(IFLA.name, name),
    attribute(IFLA.address, macBytes(mac)),
    attribute(IFLA.mtu, u32(mtu)),
  ];
  const other = attribute(VETH_INFO_PEER, ...end(peer), attribute(IFLA.namespaceFd, u32(namespaceFd)));
  return request(`add link ${peer.name}`, RTM.newLink, CREATE, ...end(here), linkInfo('veth', other));
}

/** Creates a tunnel for IPv4 in IPv6 between two IPv6 addresses. */
export function addTunnel(name: string, local: string, remote: string): RouteRequest {
  const info = linkInfo(
    'ip6tnl',
    attribute(IFLA_IPTUN.local, ipv6Bytes(local)),
    attribute(IFLA_IPTUN.remote, ipv6Bytes(remote)),
    attribute(IFLA_IPTUN.ttl, Buffer.from([HOP_LIMIT])),
    attribute(IFLA_IPTUN.flags, u32(IP6_TNL_F_IGN_ENCAP_LIMIT)),
    attribute(IFLA_IPTUN.protocol, Buffer.from([IPPROTO_IPIP])),
  );
  return request(`add link ${name}`, RTM.newLink, CREATE, linkHeader(), attribute(IFLA.name, name), info);
}

/** Sets a link up or down, and changes its MTU if one is given. */
export function setLink(name: string, state: 'up' | 'down', mtu?: number): RouteRequest {
  const header = linkHeader();
  header.writeUInt32LE(state === 'up' ? IFF_UP : 0, 8);
  header.writeUInt32LE(IFF_UP, 12);
  const size = mtu === undefined ? [] : [attribute(IFLA.mtu, u32(mtu))];
  return request(`set link ${name} ${state}`, RTM.newLink, 0, header, attribute(IFLA.name, name), ...size);
}

/** Sets a link up without ARP. A packet to an address that has no permanent entry then gets the link's own MAC. */
export function setLinkUpWithoutArp(name: string): RouteRequest {
  const { body, ...rest } = setLink(name, 'up');
  for (const offset of [8, 12]) body.writeUInt32LE(IFF_UP | IFF_NOARP, offset);
  return { ...rest, body };
}

export function deleteLink(name: string): RouteRequest {
  return request(`delete link ${name}`, RTM.delLink, 0, linkHeader(), attribute(IFLA.name, name));
}

/** Gives the interface with this index a /32 address. */
export function addAddress(device: number, address: string): RouteRequest {
  const header = [Buffer.from([AF_INET, 32, 0, RT_SCOPE.universe]), u32(device)];
  return request(
    `add address ${address}`,
    RTM.newAddress,
    REPLACE,
    ...header,
    attribute(IFA_LOCAL, ipv4Bytes(address)),
  );
}

/** Sets a permanent ARP entry on the interface with this index. */
export function setNeighbour(device: number, address: string, mac: string): RouteRequest {
  const header = [u32(AF_INET), u32(device), u32(NUD_PERMANENT)];
  const entry = [attribute(NDA.destination, ipv4Bytes(address)), attribute(NDA.mac, macBytes(mac))];
  return request(`set neighbour ${address}`, RTM.newNeighbour, REPLACE, ...header, ...entry);
}

/** Where a route leads: to the interface with this index, to a gateway, or to a blackhole. */
export type NextHop = { readonly device: number } | { readonly gateway: string } | 'blackhole';

/** Adds or replaces the route to one IPv4 address, or the default route if `to` is `default`. */
export function setRoute(to: string, hop: NextHop, table = RT_TABLE_MAIN): RouteRequest {
  const parts = (kind: number, scope: number, ...more: Buffer[]) =>
    request(`set the route to ${to}`, RTM.newRoute, REPLACE, ...route(to, table, [RTPROT_BOOT, scope, kind]), ...more);
  if (hop === 'blackhole') return parts(RTN.blackhole, RT_SCOPE.universe);
  if ('gateway' in hop) return parts(RTN.unicast, RT_SCOPE.universe, attribute(RTA.gateway, ipv4Bytes(hop.gateway)));
  return parts(RTN.unicast, RT_SCOPE.link, attribute(RTA.device, u32(hop.device)));
}

/** Routes the network `ADDRESS/BITS` to a gateway that the interface with this index has no route to. */
export function setRouteOnLink(
  to: string,
  { device, gateway, source }: { readonly device: number; readonly gateway: string; readonly source: string },
  table: number,
): RouteRequest {
  const parts = route(to, table, [RTPROT_BOOT, RT_SCOPE.universe, RTN.unicast], RTNH_F_ONLINK);
  const hop = [attribute(RTA.device, u32(device)), attribute(RTA.gateway, ipv4Bytes(gateway))];
  const from = attribute(RTA.source, ipv4Bytes(source));
  return request(`set the route to ${to}`, RTM.newRoute, REPLACE, ...parts, ...hop, from);
}

/** Makes an address local for as long as the interface with this index exists. Lists of addresses do not show it. */
export function setLocalRoute(device: number, address: string): RouteRequest {
  const parts = route(address, RT_TABLE_LOCAL, [RTPROT_BOOT, RT_SCOPE.host, RTN.local]);
  return request(`make ${address} local`, RTM.newRoute, REPLACE, ...parts, attribute(RTA.device, u32(device)));
}

/** Deletes the main table's route to one IPv4 address, wherever it leads. */
export function deleteRoute(to: string): RouteRequest {
  const parts = route(to, RT_TABLE_MAIN, [0, RT_SCOPE.any, RTN.any]);
  return request(`delete the route to ${to}`, RTM.delRoute, 0, ...parts);
}

/** Routes the packets that arrive on an interface by a table. */
export function addRule(device: string, table: number): RouteRequest {
  const target = [attribute(FRA.priority, u32(RULE_PRIORITY)), attribute(FRA.table, u32(table))];
  return request(`add the rule for ${device}`, RTM_NEWRULE, CREATE, ...rule(device), ...target);
}

/** Deletes one of the rules for the packets that arrive on an interface. */
export function deleteRule(device: string): RouteRequest {
  return request(`delete the rule for ${device}`, RTM_DELRULE, 0, ...rule(device));
}

/** Routes the packets of one user's sockets by a table. With `source`, it applies only to packets from that address. */
export function addUserRule(uid: number, table: number, source?: string): RouteRequest {
  const selectors = [attribute(FRA.uids, u32(uid), u32(uid)), attribute(FRA.table, u32(table))];
  return request(`add the rule for user ${uid}`, RTM_NEWRULE, CREATE, ...userRule(source), ...selectors);
}

/** Deletes one of the rules of {@link addUserRule}. */
export function deleteUserRule(): RouteRequest {
  return request("delete a user's rule", RTM_DELRULE, 0, ...userRule());
}

/** Routes the packets from one address, those to one, or all by a table. */
export function addAddressRule(priority: number, table: number, selector: AddressSelector): RouteRequest {
  return request(`add rule ${priority}`, RTM_NEWRULE, CREATE, ...addressRule(priority, table, selector));
}

export function deleteAddressRule(priority: number, table: number): RouteRequest {
  return request(`delete rule ${priority}`, RTM_DELRULE, 0, ...addressRule(priority, table, {}));
}

function addressRule(priority: number, table: number, { from, to }: AddressSelector): Buffer[] {
  return [
    Buffer.from([
      AF_INET,
      to === undefined ? 0 : 32,
      from === undefined ? 0 : 32,
      0,
      0,
      0,
      0,
      FR_ACT_TO_TBL,
      0,
      0,
      0,
      0,
    ]),
    attribute(FRA.priority, u32(priority)),
    attribute(FRA.table, u32(table)),
    ...(from === undefined ? [] : [attribute(FRA.source, ipv4Bytes(from))]),
    ...(to === undefined ? [] : [attribute(FRA.destination, ipv4Bytes(to))]),
  ];
}

function request(what: string, type: number, flags: number, ...parts: Buffer[]): RouteRequest {
  return { what, type, flags, body: Buffer.concat(parts) };
}

/** An empty `struct ifinfomsg`, with which the kernel finds the link by its name. */
function linkHeader(): Buffer {
  return Buffer.alloc(16);
}

function linkInfo(kind: string, ...data: Buffer[]): Buffer {
  return attribute(IFLA.linkInfo, attribute(IFLA_INFO.kind, kind), attribute(IFLA_INFO.data, ...data));
}

/** A `struct rtmsg` with the table and the destination, which is `default`, an address or `ADDRESS/BITS`. */
function route(
  to: string,
  table: number,
  fields: readonly [protocol: number, scope: number, kind: number],
  flags = 0,
): Buffer[] {
  const [address = '', bits = to === 'default' ? 0 : 32] = to.split('/');
  const header = Buffer.from([AF_INET, Number(bits), 0, 0, 0, ...fields, flags, 0, 0, 0]);
  const destination = to === 'default' ? [] : [attribute(RTA.destination, ipv4Bytes(address))];
  return [header, attribute(RTA.table, u32(table)), ...destination];
}

/** A `struct fib_rule_hdr` with the incoming interface. */
function rule(device: string): Buffer[] {
  return [Buffer.from([AF_INET, 0, 0, 0, 0, 0, 0, FR_ACT_TO_TBL, 0, 0, 0, 0]), attribute(FRA.inputName, device)];
}

/** systemd-networkd deletes all rules that it does not know, unless their protocol is `kernel`. */
function userRule(source?: string): Buffer[] {
  return [
    Buffer.from([AF_INET, 0, source === undefined ? 0 : 32, 0, 0, 0, 0, FR_ACT_TO_TBL, 0, 0, 0, 0]),
    attribute(FRA.priority, u32(USER_RULE_PRIORITY)),
    attribute(FRA.protocol, Buffer.from([RTPROT_KERNEL])),
    ...(source === undefined ? [] : [attribute(FRA.source, ipv4Bytes(source))]),
  ];
}

function u32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32LE(value, 0);
  return bytes;
}

function macBytes(mac: string): Buffer {
  return Buffer.from(mac.replaceAll(':', ''), 'hex');
}
