// Sets up the network of each job: its namespace, its veth pair, the tunnel to its home and the routes between them.
import { dlopen } from 'node:ffi';
import { readdirSync, writeFileSync } from 'node:fs';
import { messageOf } from '../../base/errors.ts';
import { SerialQueue } from '../../base/serial-queue.ts';
import { AsyncMemo } from '../../base/async-memo.ts';
import { type NetworkNamespace, openNamespace, removeNamespace } from '../../linux/netns.ts';
import type { RunCommand } from '../../linux/run-command.ts';

/** The overlay's MTU minus the tunnel header. */
const MTU = 1380;
/** The MAC addresses are the same on every host, so that a migration changes nothing inside the job. */
const OUTER_MAC = '02:00:00:00:00:01';
const INNER_MAC = '02:00:00:00:00:02';
/** Every job's default gateway. The address exists on no real network. */
const GATEWAY = '169.254.1.1';
/** The base numbers of a tunnel's two routing tables. Its interface index is added, and indexes grow with every job. */
const TO_JOBS = 100_000;
const TO_PEER = 2 ** 30;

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
  return { namespace: `/run/netns/j${id}-${generation}`, veth: `v${id}-${generation}` };
}

const TUNNEL = /^pj[0-9a-f]{12}$/;

/** A tunnel is named after the last 48 bits of the member's overlay address. */
function tunnelName(member: string): string {
  const groups = member.split(':').slice(-3);
  return `pj${groups.map((group) => group.padStart(4, '0')).join('')}`;
}

/** Manages the veth pairs, tunnels and routes in the overlay's namespace with `ip`. Every operation is idempotent. */
export class JobLinks {
  readonly #overlay: NetworkNamespace;
  readonly #self: string;
  readonly #run: RunCommand;
  /** The routing tables that policy rules select for each incoming interface. */
  readonly #rules = new AsyncMemo(async () => parseRules(await this.#ip(this.#overlay, ['-4', 'rule', 'show'])));
  /** Serialises tunnel changes, because jobs that arrive together may need the same tunnel. */
  readonly #tunnelWork = new SerialQueue();
  /** The tunnels that are known to be complete. An earlier agent may have been killed while it created one. */
  readonly #tunnels = new Set<string>();

  constructor(overlay: NetworkNamespace, self: string, run: RunCommand) {
    this.#overlay = overlay;
    this.#self = self;
    this.#run = run;
    // New interfaces forward all IPv4 packets. The overlay's firewall decides where a job may send them.
    overlay.run(() => {
      for (const [name, value] of [
        ['default/forwarding', '1'],
        ['default/rp_filter', '0'],
        ['all/rp_filter', '0'],
      ])
        writeFileSync(`/proc/sys/net/ipv4/conf/${name}`, value ?? '');
      writeFileSync('/proc/sys/net/ipv6/conf/default/disable_ipv6', '1');
    });
  }

  /** Creates a new network namespace for a job. The outer end of its veth pair stays down. */
  async make({ namespace, veth }: JobLinkNames, address: string): Promise<void> {
    await this.remove({ namespace, veth });
    using inside = openNamespace(namespace);
    inside.run(() => writeFileSync('/proc/sys/net/ipv6/conf/default/disable_ipv6', '1'));
    // Creating the pair from inside the job's namespace needs only one `ip` process for everything.
    await this.#batch(
      inside,
      `link add eth0 address ${INNER_MAC} mtu ${MTU} type veth peer name ${veth} netns ${this.#overlay.path} address ${OUTER_MAC} mtu ${MTU}`,
      'link set lo up',
      `link set eth0 mtu ${MTU} up`,
      `addr add ${address}/32 dev eth0`,
      `route add ${GATEWAY} dev eth0 scope link`,
      `route add default via ${GATEWAY}`,
      `neigh replace ${GATEWAY} lladdr ${OUTER_MAC} dev eth0 nud permanent`,
    );
  }

  /**
   * Connects the job's network. If the job's home is another member, all of its packets go into `tunnel`. Without a
   * tunnel they follow this member's own routes.
   */
  async linkUp({ veth }: JobLinkNames, address: string, tunnel: string | undefined): Promise<void> {
    const index = tunnel === undefined ? 0 : this.#indexOf(tunnel);
    await this.#batch(
      this.#overlay,
      `link set ${veth} up`,
      `neigh replace ${address} lladdr ${INNER_MAC} dev ${veth} nud permanent`,
      `route replace ${address}/32 dev ${veth}${index === 0 ? '' : ` table ${TO_JOBS + index}`}`,
      ...(index === 0 ? [] : await this.#rule(veth, TO_PEER + index)),
    );
  }

  /** Disconnects the job's network. */
  async linkDown({ veth }: JobLinkNames): Promise<void> {
    await this.#batch(this.#overlay, `link set ${veth} down`);
  }

  async remove({ namespace, veth }: JobLinkNames): Promise<void> {
    if (this.#names().includes(veth))
      await this.#batch(this.#overlay, `link del ${veth}`, ...(await this.#forgetRules(veth)));
    removeNamespace(namespace);
  }

  /** Returns the name of the tunnel to a member, and creates the tunnel if it is missing. */
  async tunnel(member: string): Promise<string> {
    const name = tunnelName(member);
    await this.#tunnelWork.run(async () => {
      if (!this.#tunnels.has(name)) await this.#makeTunnel(name, member);
      this.#tunnels.add(name);
    });
    return name;
  }

  async #makeTunnel(name: string, member: string): Promise<void> {
    // Create it in the overlay's namespace. A tunnel that is moved there still looks for its peer in the original one.
    const add = `link add ${name} type ip6tnl mode ip4ip6 local ${this.#self} remote ${member} encaplimit none`;
    if (!this.#names().includes(name)) await this.#batch(this.#overlay, add);
    const index = this.#indexOf(name);
    await this.#batch(
      this.#overlay,
      `link set ${name} mtu ${MTU} up`,
      `route replace default dev ${name} table ${TO_PEER + index}`,
      ...(await this.#rule(name, TO_JOBS + index)),
    );
  }

  /** Removes all tunnels except those to these members. */
  async keepTunnels(members: readonly string[]): Promise<void> {
    const needed = new Set(members.map(tunnelName));
    const old = this.#names().filter((name) => TUNNEL.test(name) && !needed.has(name));
    await this.#tunnelWork.run(async () => {
      for (const name of old) {
        this.#tunnels.delete(name);
        await this.#batch(this.#overlay, `link del ${name}`, ...(await this.#forgetRules(name)));
      }
    });
  }

  /** Routes a job's address at home. While the veth is down the route is a blackhole, which {@link linkUp} replaces. */
  async route(address: string, to: { readonly device: string } | 'nowhere'): Promise<void> {
    const blackhole = `route replace blackhole ${address}/32`;
    if (to === 'nowhere') return this.#batch(this.#overlay, blackhole);
    try {
      await this.#batch(this.#overlay, `route replace ${address}/32 dev ${to.device}`);
    } catch (error) {
      // The kernel refuses a route through an interface that is down.
      if (!/not up|down/i.test(messageOf(error))) throw error;
      await this.#batch(this.#overlay, blackhole);
    }
  }

  /** Removes the route of a job's address at home. */
  async unroute(address: string): Promise<void> {
    try {
      await this.#ip(this.#overlay, ['-4', 'route', 'flush', 'exact', `${address}/32`]);
    } catch (error) {
      // The route disappeared with its veth after `ip` had listed it.
      if (!/No such process/.test(messageOf(error))) throw error;
    }
  }

  /** The veth interfaces of a job's copies on this machine, newest generation first. */
  vethsOf(id: string): string[] {
    const generation = (name: string) => Number(name.split('-')[1]);
    return this.#names()
      .filter((name) => name.startsWith(`v${id}-`))
      .toSorted((a, b) => generation(b) - generation(a));
  }

  #names(): string[] {
    return this.#overlay.run(() => readdirSync('/proc/sys/net/ipv4/conf'));
  }

  #indexOf(device: string): number {
    return this.#overlay.run(() => libc.if_nametoindex(device));
  }

  /** The `ip` command that routes packets from a device by a table, or none if that rule exists. */
  async #rule(device: string, table: number): Promise<string[]> {
    const rules = await this.#rules.get();
    const tables = rules.get(device) ?? new Set();
    if (tables.has(table)) return [];
    rules.set(device, tables.add(table));
    return [`rule add iif ${device} lookup ${table}`];
  }

  async #forgetRules(device: string): Promise<string[]> {
    const rules = await this.#rules.get();
    const tables = [...(rules.get(device) ?? [])];
    rules.delete(device);
    return tables.map((table) => `rule del iif ${device} lookup ${table}`);
  }

  async #batch(namespace: NetworkNamespace, ...commands: readonly string[]): Promise<void> {
    try {
      await namespace.run(() => this.#run('ip', ['-batch', '-'], { input: `${commands.join('\n')}\n` }));
    } catch (error) {
      // Part of the batch may have been applied, so the rules must be read again.
      this.#rules.forget();
      throw error;
    }
  }

  #ip(namespace: NetworkNamespace, args: readonly string[]): Promise<string> {
    return namespace.run(() => this.#run('ip', args));
  }
}

/** Parses lines like `32765: from all iif v0a0b0c0d-1 lookup 200007`. A removed device is followed by `[detached]`. */
function parseRules(text: string): Map<string, Set<number>> {
  const rules = new Map<string, Set<number>>();
  for (const [, device = '', table] of text.matchAll(/ iif (\S+) .*?lookup (\d+)/g))
    rules.set(device, (rules.get(device) ?? new Set()).add(Number(table)));
  return rules;
}
