// Runs the overlay service against an in-memory imitation of `ip`, `wg` and `nft`.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { ExecutionContext } from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { Listeners } from '#runtime/common/base/listeners.ts';
import { makeLog } from '#runtime/common/base/log.ts';
import { overlayAddress, overlayPrefix } from '#runtime/common/model/net/overlay-address.ts';
import type { NicStatus } from '#runtime/common/model/member/status.ts';
import { type Overlay, startOverlay } from '#runtime/network/overlay/overlay.ts';
import type { RunCommand } from '#runtime/system/linux/process/run-command.ts';
import { keysOf, newKeys } from '#runtime/network/overlay/linux/wireguard-keys.ts';
import { VirtualClock } from '../common/virtual-clock.ts';

export const SECRET = Buffer.alloc(32, 1);
const PREFIX = overlayPrefix(SECRET);
const log = makeLog({ write: () => {}, wall: () => 0 });

/** Imitates the commands that the overlay uses. It tracks the device's state and records every command. */
class FakeLinux {
  readonly commands: string[] = [];
  readonly inputs: string[] = [];
  readonly taken = new Set<number>();
  /** The MTUs of the NICs that differ from 1500. */
  readonly mtus = new Map<string, number>();
  peers = new Map<string, { endpoint: string; psk: string; allowed: string }>();
  /** The bytes received from each peer. */
  readonly received = new Map<string, number>();
  device: { key: string; port: number; up: boolean; address: string } | undefined;
  hasWireGuard = true;
  hasFilter = true;

  readonly run: RunCommand = async (file, args, { input = '' } = {}) => {
    this.commands.push([file, ...args].join(' '));
    this.inputs.push(input);
    if (file === 'nft' && !this.hasFilter) throw this.#failed('nft', 'Protocol not supported');
    if (file === 'ip') return this.#ip(args.join(' '), input);
    if (file === 'wg') return this.#wg(args, input);
    return '';
  };

  #ip(text: string, input: string): string {
    if (text.startsWith('link add')) {
      if (!this.hasWireGuard) throw this.#failed('ip', 'Error: Unknown device type.');
      this.device = { key: '', port: 0, up: false, address: '' };
      this.peers.clear();
    }
    if (text === 'link del plump0') {
      if (!this.device) throw this.#failed('ip', 'Cannot find device "plump0"');
      this.device = undefined;
    }
    if (text === '-batch -' && this.device) this.device.address = /addr replace (\S+)/.exec(input)?.[1] ?? '';
    if (text === 'link set plump0 up' && this.device) {
      if (this.taken.has(this.device.port)) throw this.#failed('ip', 'RTNETLINK answers: Address already in use');
      this.device.up = true;
    }
    return text.includes('addr show') && this.device?.up
      ? `5: plump0    inet6 ${this.device.address} scope global`
      : '';
  }

  #wg(args: readonly string[], input: string): string {
    if (!this.device) throw this.#failed('wg', 'No such device');
    const [command = '', , what = '', value = ''] = args;
    if (command === 'set' && what === 'private-key') this.device.key = keysOf(input.trim()).publicKey;
    if (command === 'set' && what === 'listen-port') this.device.port = Number(value);
    if (command === 'set' && what === 'peer')
      args.forEach((arg, i) => arg === 'peer' && this.peers.delete(args[i + 1] ?? ''));
    if (command === 'addconf') for (const section of input.split('[Peer]').slice(1)) this.#peer(section);
    return command === 'show' ? this.#dump() : '';
  }

  #peer(section: string): void {
    const field = (name: string) => new RegExp(`^${name} = (.*)$`, 'm').exec(section)?.[1];
    const key = field('PublicKey') ?? '';
    const endpoint = field('Endpoint') ?? this.peers.get(key)?.endpoint ?? '(none)';
    this.peers.set(key, { endpoint, psk: field('PresharedKey') ?? '', allowed: field('AllowedIPs') ?? '' });
  }

  #dump(): string {
    const lines = [...this.peers].map(([key, { endpoint, psk, allowed }]) =>
      [key, psk, endpoint, allowed, '0', this.received.get(key) ?? 0, '0', 'off'].join('\t'),
    );
    return `${[['secret', this.device?.key, this.device?.port, 'off'].join('\t'), ...lines].join('\n')}\n`;
  }

  #failed(file: string, text: string): PlumpError {
    return new PlumpError('PLUMP_TOOL', `${file}: ${text}`);
  }
}

/** The test's handle on the overlay, the fake system and the clock. */
export interface Bench {
  readonly linux: FakeLinux;
  readonly clock: VirtualClock;
  readonly directory: string;
  nics: NicStatus[];
  nicsChanged(): void;
  start(secret?: Uint8Array, clock?: VirtualClock): Promise<Overlay>;
  /** Advances the clock and lets the overlay's pending commands finish. */
  settle(ms?: number): Promise<void>;
}

/** @param t removes the temporary directory at teardown */
export function bench(t: ExecutionContext): Bench {
  const directory = mkdtempSync(path.join(tmpdir(), 'plumpos-overlay-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const linux = new FakeLinux();
  const clock = new VirtualClock();
  const listeners = new Listeners();
  const self: Bench = {
    linux,
    clock,
    directory,
    nics: [nic('eth0', '10.0.0.1')],
    nicsChanged: () => listeners.notify(),
    start: (secret = SECRET, ownClock = clock) =>
      startOverlay(
        {
          secret,
          nics: { list: () => self.nics, onChange: (changed) => listeners.add(changed) },
          clock: ownClock,
          log,
          system: {
            run: linux.run,
            write: (file, value) => void linux.commands.push(`write ${value} ${file}`),
            readMtu: (name) => linux.mtus.get(name) ?? 1500,
            openNamespace: (file) => ({ fresh: false, path: file, run: (action) => action(), [Symbol.dispose]() {} }),
            removeNamespace: (file) => void linux.commands.push(`remove ${file}`),
            namespaceFile: '/run/netns/plumpos',
            keyFile: path.join(directory, 'wireguard.key'),
          },
        },
        new AbortController().signal,
      ),
    settle: async (ms = 100) => {
      clock.pass(ms);
      for (let i = 0; i < 10; i++) await new Promise((resolve) => void setImmediate(resolve));
    },
  };
  return self;
}

/** Returns a NIC that has a lease. */
export function nic(name: string, address: string): NicStatus {
  return { name, mac: '', driver: '', carrier: true, state: 'BOUND', address, prefix: 24 };
}

/** Returns a peer with a new key and these LAN addresses. */
export function peer(...addresses: string[]) {
  const id = newKeys().publicKey;
  const endpoints = addresses.map((address) => ({ address, prefix: 24, port: 7904 }));
  return { id, overlay: overlayAddress(PREFIX, id), endpoints };
}
