// Reads this machine's IPv4 networks, routes and routers.
import os from 'node:os';
import type { Log } from '../../../common/base/log.ts';
import { isInSubnet, subnetAround } from '../../../common/model/net/ipv4.ts';
import { list, object, optional, text, tuple } from '../../../common/base/decoder.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { NetworkAccess, NetworkState } from '../core/hosts/own-networks.ts';
import { readState, saveState } from '../../../system/linux/files/state-file.ts';
import { readText } from '../../../system/linux/files/read-text.ts';

interface Route {
  readonly device: string;
  readonly subnet: string;
  readonly prefix: number;
  readonly gateway: string;
  readonly metric: number;
}

const NO_MAC = '00:00:00:00:00:00';
const NO_GATEWAY = '0.0.0.0';

const decodeUsed = list(tuple(text(), list(object({ subnet: text(), router: optional(text()) }))));

/** @param file lasts until the next boot */
export function machineNetworks(file: string, addressOf: NetworkAccess['addressOf'], log: Log): NetworkAccess {
  return {
    addressOf,
    read: () => networkState(os.networkInterfaces(), readText('/proc/net/route'), readText('/proc/net/arp')),
    load: () => new Map(readState(file, decodeUsed)),
    save(used) {
      try {
        saveState(file, [...used]);
      } catch (error) {
        log.warn('cannot save the networks of the hosts', { error: messageOf(error) });
      }
    },
  };
}

/** @param interfaces has only those with a link. The other two are the tables of proc_net(5). */
export function networkState(
  interfaces: ReturnType<typeof os.networkInterfaces>,
  routeTable: string,
  arpTable: string,
): NetworkState {
  const routes = rowsOf(routeTable).map(routeOf);
  routes.sort((a, b) => b.prefix - a.prefix || a.metric - b.metric);
  const neighbours = rowsOf(arpTable).filter(([, , flags]) => flags !== '0x0');
  const own = Object.entries(interfaces).flatMap(([label, addresses = []]) =>
    addresses.flatMap(({ family, internal, address, netmask, mac }) => {
      if (family !== 'IPv4' || internal) return [];
      const device = label.replace(/:.*/, '');
      const subnet = subnetAround(address, prefixOf(netmask));
      const gateway = routes.find((route) => route.device === device && isInSubnet(route.gateway, subnet))?.gateway;
      const router = neighbours.find((row) => row[0] === gateway && row[5] === device)?.[3];
      return [{ device, isTunnel: mac === NO_MAC, network: { subnet, router } }];
    }),
  );
  const holding = (address: string | undefined) =>
    own.filter(({ network, isTunnel }) => !isTunnel && address !== undefined && isInSubnet(address, network.subnet));
  const towards = (address: string) => {
    if (holding(address).length > 0) return holding(address).slice(0, 1);
    const route = routes.find(({ subnet }) => isInSubnet(address, subnet));
    // A VPN keeps its link when the network below it is gone, and may take the default route in a table of its own.
    const below = routes.find(({ prefix, gateway }) => prefix === 0 && holding(gateway).length > 0);
    const tunnels = own.filter(({ isTunnel, device }) => isTunnel && (device === route?.device || route === below));
    const direct = route?.gateway === NO_GATEWAY ? own.filter(({ device }) => device === route.device) : [];
    return [...new Set([...direct, ...tunnels, ...holding((tunnels.length > 0 ? below : route)?.gateway)])];
  };
  return {
    all: own.map(({ network }) => network),
    towards: (address) => towards(address).map(({ network }) => network),
  };
}

function rowsOf(table: string): string[][] {
  const [, ...lines] = table.trim().split('\n');
  return lines.map((line) => line.trim().split(/\s+/));
}

function routeOf([device = '', destination = '', gateway = '', , , , metric, mask = '']: string[]): Route {
  const dotted = (hex: string) => [...Buffer.from(hex, 'hex')].toReversed().join('.');
  const prefix = prefixOf(dotted(mask));
  return {
    device,
    prefix,
    subnet: `${dotted(destination)}/${prefix}`,
    gateway: dotted(gateway),
    metric: Number(metric),
  };
}

function prefixOf(netmask: string): number {
  return netmask.split('.').reduce((sum, byte) => sum + Math.clz32(~(Number(byte) << 24)), 0);
}
