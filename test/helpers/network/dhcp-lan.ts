// Sets up test LANs with a DHCP server and a node, and reads the node's addresses from the kernel.
import { setTimeout as wait } from 'node:timers/promises';
import type { NicStatus } from '#runtime/common/model/member/status.ts';
import { Dnsmasq } from './dnsmasq.ts';
import { Lan, type LanHost } from './lan.ts';
import { NicAgent } from './nic-agent.ts';

/** dnsmasq grants no lease shorter than two minutes, so the client's clock runs this many times faster. */
export const FASTER = 40;
/** An address range with the shortest possible leases. */
export const SHORT = 'dhcp-range=10.10.0.100,10.10.0.150,255.255.255.0,120';
/** Disables busybox's client for tests that are not about the fallback. */
export const NO_FALLBACK = { udhcpc: ['false'] } as const;

/** Creates a LAN with a host for the DHCP server (10.10.0.1, 10.11.0.1 …) and a node that has no NICs yet. */
export async function dhcpLan(segments = 1): Promise<{ lan: Lan; server: LanHost; node: LanHost }> {
  const lan = await Lan.make(segments);
  const server = lan.host('server');
  for (let i = 0; i < segments; i++) await server.plug(`eth${i}`, i, `10.1${i}.0.1/24`);
  return { lan, server, node: lan.host('node') };
}

/** A node that already has its lease. */
export interface LeasedNode extends AsyncDisposable {
  readonly lan: Lan;
  readonly server: LanHost;
  readonly node: LanHost;
  readonly dnsmasq: Dnsmasq;
  readonly agent: NicAgent;
  /** The NIC's status when the lease was first reported. */
  readonly first: NicStatus | undefined;
}

/** Creates one segment with a server for the range SHORT and a node with one NIC, and waits for the lease. */
export async function leasedNode(options: Record<string, unknown> = {}): Promise<LeasedNode> {
  await using resources = new AsyncDisposableStack();
  const { lan, server, node } = await dhcpLan();
  resources.use(lan);
  await node.plug('eth0', 0);
  const dnsmasq = resources.use(await Dnsmasq.start(server, [SHORT]));
  const agent = resources.use(NicAgent.start(node, options));
  const [first] = await agent.until(leased(1));
  const owned = resources.move();
  return { lan, server, node, dnsmasq, agent, first, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

/** Returns a predicate that is true when exactly `count` NICs have a lease. */
export function leased(count: number): (nics: readonly NicStatus[]) => boolean {
  return (nics) => nics.filter((nic) => nic.state === 'BOUND').length === count;
}

interface KernelAddress {
  readonly local: string;
  /** The remaining lifetime in seconds. */
  readonly valid_life_time: number;
  readonly dynamic?: boolean;
}

/** Reads the addresses from the kernel, independently of what the agent reports. */
export async function kernelAddresses(node: LanHost, nic: string): Promise<KernelAddress[]> {
  const shown = JSON.parse(await node.run('ip', ['-j', '-4', 'addr', 'show', 'dev', nic])) as {
    addr_info: KernelAddress[];
  }[];
  return shown.flatMap((link) => link.addr_info);
}

/** Waits until the NIC has exactly these addresses in the kernel. */
export async function kernelHas(node: LanHost, nic: string, wanted: readonly (string | undefined)[]): Promise<void> {
  for (;;) {
    const have = (await kernelAddresses(node, nic)).map(({ local }) => local);
    if (have.length === wanted.length && have.every((address) => wanted.includes(address))) return;
    await wait(50);
  }
}
