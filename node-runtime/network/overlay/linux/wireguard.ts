// Creates and configures the WireGuard interface with `ip` and `wg`.
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import { isWireGuardKey } from '../../../common/model/net/overlay-address.ts';
import { labLinkProgram } from '../../../system/linux/net/lab-links.ts';
import type { NetworkNamespace } from '../../../system/linux/net/netns.ts';
import type { RunCommand } from '../../../system/linux/process/run-command.ts';
import type { WireGuardKeys } from './wireguard-keys.ts';

/** The name of the overlay's interface on every member. */
export const OVERLAY_DEVICE = 'plump0';
const MAX_PORT_ATTEMPTS = 32;
/** /dev/stdin is avoided, because that link exists only if the boot scripts created it. */
const STANDARD_INPUT = '/proc/self/fd/0';

/** The configuration of a peer. */
export interface WireGuardPeer {
  readonly publicKey: string;
  readonly presharedKey: string;
  /** The only address that the peer may use in the overlay. */
  readonly address: string;
  /** For example `10.0.0.5:7904`. Undefined keeps the current endpoint; without any, the peer must send first. */
  readonly endpoint: string | undefined;
  /** The keepalive interval in seconds, which keeps the flow open in firewalls. 0 disables it. */
  readonly keepalive: number;
}

/** A peer as WireGuard reports it. */
export interface PeerState {
  readonly publicKey: string;
  readonly endpoint: string | undefined;
  /** The time of the last handshake in seconds since 1970, or 0 if there was none. */
  readonly handshake: number;
  /** The number of authenticated bytes received from the peer. */
  readonly received: number;
}

/** The output of `wg show … dump`. */
export interface DeviceState {
  readonly publicKey: string;
  readonly port: number;
  readonly peers: readonly PeerState[];
}

/** The desired configuration of the interface. */
export interface DeviceSpec {
  readonly keys: WireGuardKeys;
  /** The first port to try. Ports that are in use are skipped. */
  readonly port: number;
  readonly address: string;
  readonly prefixLength: number;
  /** In bytes. */
  readonly mtu: number;
}

/**
 * The interface `plump0`. It is created in the main namespace, where its UDP socket stays and reaches the LAN. The
 * interface is then moved into the overlay's namespace, where it outlives the agent.
 */
export class WireGuard {
  readonly #run: RunCommand;
  readonly #write: (file: string, value: string) => void;
  readonly #inside: RunCommand;
  readonly #namespace: NetworkNamespace;

  /** @param write writes a kernel setting; it is called inside the namespace */
  constructor(run: RunCommand, namespace: NetworkNamespace, write: (file: string, value: string) => void) {
    this.#run = run;
    this.#write = write;
    this.#namespace = namespace;
    this.#inside = (file, args, options) => namespace.run(() => run(file, args, options));
  }

  /** Returns the state of the interface, or undefined if it does not exist. */
  async read(): Promise<DeviceState | undefined> {
    try {
      return parseDump(await this.#inside('wg', ['show', OVERLAY_DEVICE, 'dump']));
    } catch {
      return undefined;
    }
  }

  /** Returns true if the interface is up and has this address. */
  async hasAddress(address: string): Promise<boolean> {
    const text = await this.#inside('ip', ['-o', '-6', 'addr', 'show', 'dev', OVERLAY_DEVICE, 'up']).catch(() => '');
    return text.includes(` ${address}/`);
  }

  /**
   * Creates the interface, after removing any existing one.
   * @returns the port on which it listens
   * @throws PlumpError PLUMP_SYSTEM if the kernel has no WireGuard or IPv6, or no port is free; PLUMP_TOOL otherwise
   */
  async create(spec: DeviceSpec): Promise<number> {
    await this.remove();
    const standIn = labLinkProgram('wireguard');
    if (standIn !== undefined) await this.#run(standIn, [OVERLAY_DEVICE]);
    else await this.#run('ip', ['link', 'add', OVERLAY_DEVICE, 'type', 'wireguard']).catch(explain);
    await this.#run('wg', ['set', OVERLAY_DEVICE, 'private-key', STANDARD_INPUT], {
      input: `${spec.keys.privateKey}\n`,
    });
    await this.#run('ip', ['link', 'set', OVERLAY_DEVICE, 'netns', this.#namespace.path]);
    // Once jobs have links in this namespace, new devices in it have IPv6 disabled by default.
    try {
      this.#namespace.run(() => {
        // A job that has migrated back home reaches its files through lo.
        for (const device of [OVERLAY_DEVICE, 'lo']) this.#write(`/proc/sys/net/ipv6/conf/${device}/disable_ipv6`, '0');
      });
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code !== 'ENOENT') throw cause;
      throw new PlumpError('PLUMP_SYSTEM', 'IPv6 is switched off on this machine, and the overlay needs it', {
        hint: "take 'ipv6.disable=1' out of the kernel's command line",
        cause,
      });
    }
    const up = [
      'link set lo up',
      `link set ${OVERLAY_DEVICE} mtu ${spec.mtu}`,
      // Duplicate address detection is skipped, because the address is derived from the key and so is unique.
      `addr replace ${spec.address}/${spec.prefixLength} dev ${OVERLAY_DEVICE} nodad`,
    ];
    await this.#inside('ip', ['-batch', '-'], { input: `${up.join('\n')}\n` });
    return await this.#bringUp(spec.port);
  }

  /** WireGuard opens its socket when the interface goes up, so a port conflict shows only then. */
  async #bringUp(first: number): Promise<number> {
    for (let port = first; port < first + MAX_PORT_ATTEMPTS; port++) {
      await this.#inside('wg', ['set', OVERLAY_DEVICE, 'listen-port', String(port)]);
      try {
        await this.#inside('ip', ['link', 'set', OVERLAY_DEVICE, 'up']);
        return port;
      } catch (error) {
        if (!/in use/i.test(messageOf(error))) throw error;
      }
    }
    throw new PlumpError(
      'PLUMP_SYSTEM',
      `cannot start WireGuard: UDP ports ${first} to ${first + MAX_PORT_ATTEMPTS - 1} are all taken`,
    );
  }

  /** Sets the MTU in bytes. The segment size of existing connections does not grow. */
  async setMtu(mtu: number): Promise<void> {
    await this.#inside('ip', ['link', 'set', OVERLAY_DEVICE, 'mtu', String(mtu)]);
  }

  /** Adds or updates the peers in `add`, and removes those in `remove`. */
  async change(add: readonly WireGuardPeer[], remove: readonly string[]): Promise<void> {
    if (remove.length > 0) {
      const args = remove.flatMap((id) => ['peer', checked(id, isWireGuardKey), 'remove']);
      await this.#inside('wg', ['set', OVERLAY_DEVICE, ...args]);
    }
    // Peers go through standard input, because every user can read arguments and a large cluster exceeds their limit.
    if (add.length > 0)
      await this.#inside('wg', ['addconf', OVERLAY_DEVICE, STANDARD_INPUT], { input: add.map(section).join('\n') });
  }

  /** Removes the interface from whichever namespace it is in. */
  async remove(): Promise<void> {
    const args = ['link', 'del', OVERLAY_DEVICE];
    await this.#run('ip', args).catch(() => {});
    await this.#inside('ip', args).catch(() => {});
  }
}

const isAddress = (text: string) => /^[0-9a-f:]{3,39}$/.test(text);
const isEndpoint = (text: string) => /^[\d.]{7,15}:\d{1,5}$/.test(text);

function section(peer: WireGuardPeer): string {
  const lines = [
    '[Peer]',
    `PublicKey = ${checked(peer.publicKey, isWireGuardKey)}`,
    `PresharedKey = ${checked(peer.presharedKey, isWireGuardKey)}`,
    `AllowedIPs = ${checked(peer.address, isAddress)}/128`,
    `PersistentKeepalive = ${peer.keepalive}`,
  ];
  if (peer.endpoint !== undefined) lines.push(`Endpoint = ${checked(peer.endpoint, isEndpoint)}`);
  return `${lines.join('\n')}\n`;
}

/** Validates a value from another member, so that it cannot inject lines into the configuration. */
function checked(value: string, isValid: (text: string) => boolean): string {
  if (isValid(value)) return value;
  throw new PlumpError(
    'PLUMP_PROTOCOL',
    `cannot configure a WireGuard peer with an invalid value: ${JSON.stringify(value)}`,
  );
}

/**
 * The first line has the private key, public key, port and mark. Each further line has a peer's key, preshared key,
 * endpoint, addresses, handshake time, bytes received and more.
 */
function parseDump(text: string): DeviceState {
  const [device = [], ...peers] = text
    .trim()
    .split('\n')
    .map((line) => line.split('\t'));
  return {
    publicKey: device[1] ?? '',
    port: Number(device[2] ?? 0),
    peers: peers.map(([publicKey = '', , endpoint, , handshake, received]) => ({
      publicKey,
      endpoint: endpoint === '(none)' ? undefined : endpoint,
      handshake: Number(handshake ?? 0),
      received: Number(received ?? 0),
    })),
  };
}

function explain(error: unknown): never {
  if (/unknown device type|not supported/i.test(messageOf(error)))
    throw new PlumpError('PLUMP_SYSTEM', 'this kernel has no WireGuard (module wireguard)', {
      hint: 'build the image with a kernel that has CONFIG_WIREGUARD; the stock kernel has it',
      cause: error,
    });
  throw error;
}
