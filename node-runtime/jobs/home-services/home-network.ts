// The home's side of its jobs' network: routes to each job's address, and the ports that jobs publish.
import { messageOf, PlumpError } from '../../common/base/errors.ts';
import type { Log } from '../../common/base/log.ts';
import { SerialQueue } from '../../common/base/serial-queue.ts';
import type { PublishedPort, RouteTarget } from '../../common/model/job/guest-ops.ts';
import type { ExitForwards } from './linux/exit-forwards.ts';
import { isVeth, type JobLinks } from '../job/linux/job-links.ts';
import { HOME_EXIT } from '../../network/overlay/linux/overlay-filter.ts';
import type { OverlayFirewall } from '../../network/overlay/linux/overlay-firewall.ts';

export interface HomeNetworkDeps {
  readonly links: JobLinks;
  readonly gate: OverlayFirewall;
  readonly forwards: ExitForwards;
  readonly log: Log;
  /** Starts the user-space NAT unless it runs. `restarted` is called after a restart, which loses its forwards. */
  startExit(restarted: () => void): void;
}

/** Requests run one at a time. */
export class HomeNetwork {
  readonly #deps: HomeNetworkDeps;
  readonly #queue = new SerialQueue();
  readonly #published = new Map<string, readonly PublishedPort[]>();

  constructor(deps: HomeNetworkDeps) {
    this.#deps = deps;
  }

  route(address: string, to: RouteTarget, uid: number): Promise<void> {
    return this.#queue.run(async () => {
      const { links, gate } = this.#deps;
      this.#startExit();
      const tunnel = typeof to === 'object' ? await links.tunnel(to.member) : undefined;
      const device = to === 'here' ? (await gate.jobInterfaces(address)).findLast(isVeth) : tunnel;
      await gate.placeOwnJob(address, device === undefined ? [] : [device], uid);
      await links.route(address, device === undefined ? 'nowhere' : { device });
    });
  }

  /** @throws PlumpError PLUMP_REFUSED if a port is taken, in which case none is published */
  publish(id: string, address: string, ports: readonly PublishedPort[]): Promise<void> {
    return this.#queue.run(async () => {
      if (ports.length === 0) return;
      this.#checkFree(id, ports);
      this.#startExit();
      this.#published.set(id, ports);
      try {
        for (const published of ports) await this.#deps.gate.publish(published.port, address);
        await this.#listen(ports);
      } catch (error) {
        await this.#unpublish(id);
        throw error;
      }
    });
  }

  #withoutForeignPorts(id: string, ports: readonly PublishedPort[]): PublishedPort[] {
    const others = [...this.#published].flatMap(([owner, theirs]) => (owner === id ? [] : theirs));
    return ports.filter(({ port }) => !others.some((published) => published.port === port));
  }

  /** A port that one job has published is not available to any other, even of the same user. */
  #checkFree(id: string, ports: readonly PublishedPort[]): void {
    const free = this.#withoutForeignPorts(id, ports);
    const taken = ports.find((published) => !free.includes(published));
    if (taken) throw new PlumpError('PLUMP_REFUSED', `port ${taken.port} of home is taken by another job`);
  }

  release(id: string, address: string, ports: readonly PublishedPort[]): Promise<void> {
    return this.#queue.run(async () => {
      // The NAT outlives the agent, so it may still have forwards that an earlier agent added.
      if (ports.length > 0 && !this.#published.has(id)) {
        this.#startExit();
        this.#published.set(id, this.#withoutForeignPorts(id, ports));
      }
      await this.#unpublish(id);
      await this.#deps.gate.placeOwnJob(address, [], undefined);
      await this.#deps.links.unroute(address);
    });
  }

  #startExit(): void {
    this.#deps.startExit(() => {
      const allPorts = [...this.#published.values()].flat();
      this.#listen(allPorts).catch((error: unknown) =>
        this.#deps.log.error('cannot reopen the published ports of jobs', { error: messageOf(error) }),
      );
    });
  }

  async #listen(ports: readonly PublishedPort[]): Promise<void> {
    for (const published of ports) await this.#deps.forwards.add(published);
  }

  async #unpublish(id: string): Promise<void> {
    for (const published of this.#published.get(id) ?? []) {
      await this.#deps.forwards.remove(published);
      await this.#deps.gate.unpublish(published.port);
    }
    this.#published.delete(id);
  }
}

/** The command line of the NAT. slirp4netns runs in user space, so the machine's forwarding and firewall stay as they are. */
export function exitCommand(namespaceFile: string, controlSocket: string): readonly [string, readonly string[]] {
  // Its subnet is reserved for documentation (RFC 5737), because jobs could not reach a real network with that prefix.
  const options = ['--configure', '--cidr=192.0.2.0/24', '--mtu=1380', '--disable-host-loopback', '--netns-type=path'];
  return ['slirp4netns', [...options, `--api-socket=${controlSocket}`, namespaceFile, HOME_EXIT]];
}
