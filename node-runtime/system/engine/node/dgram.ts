// node:dgram: UDP sockets.
import type { AddressInfo } from 'node:net';
import { CLOEXEC_NONBLOCK, EAGAIN } from '../constants.ts';
import { checked, codedError, systemError } from '../errors.ts';
import { errno, libc } from '../host.ts';
import { nextTick, Watcher } from '../loop.ts';
import {
  AF_INET,
  AF_INET6,
  addressOf,
  decodeAddress,
  ipAddress,
  MAX_ADDRESS_BYTES,
  SOL_SOCKET,
  setOption,
} from '../socket-address.ts';
import { bytesOf } from './buffer.ts';
import { EventEmitter } from './events.ts';

const SOCK_DGRAM = 2;
const MSG_DONTWAIT = 0x40;
const [SO_REUSEADDR, SO_BROADCAST, SO_RCVBUF] = [2, 6, 8];
const [IPPROTO_IP, IP_MULTICAST_TTL, IP_MULTICAST_LOOP, IP_ADD_MEMBERSHIP, IP_DROP_MEMBERSHIP] = [0, 33, 34, 35, 36];
const [IPPROTO_IPV6, IPV6_V6ONLY] = [41, 26];
/** Waiting datagrams are read before the timers run, so that a slow PC does not time out on answers that it has. */
const MAX_READS_PER_ROUND = 32;

interface SocketOptions {
  readonly type: 'udp4' | 'udp6';
  readonly reuseAddr?: boolean;
  readonly ipv6Only?: boolean;
}

interface BindOptions {
  readonly fd?: number;
  readonly address?: string | undefined;
  readonly port?: number | undefined;
}

type Sent = (error: Error | null, bytes?: number) => void;

interface Datagram {
  readonly bytes: Uint8Array;
  readonly address: string;
  readonly port: number;
  readonly sent: Sent | undefined;
}

const scratch = new Uint8Array(65_536);
const sender = new Uint8Array(MAX_ADDRESS_BYTES);

export class Socket extends EventEmitter {
  readonly #options: SocketOptions;
  /** Datagrams that wait for buffer space. */
  readonly #queue: Datagram[] = [];
  #watcher: Watcher | undefined;
  #isClosed = false;
  #isReferenced = true;

  constructor(options: SocketOptions) {
    super();
    this.#options = options;
  }

  bindSync({ fd, address, port }: BindOptions = {}): void {
    this.#watcher = new Watcher(fd ?? this.#open(address, port));
    this.#watcher.isReferenced = this.#isReferenced;
    this.#watcher.onReadable(() => this.#receive());
    nextTick(() => this.#isClosed || this.emit('listening'));
  }

  bind(first?: BindOptions | number, ...rest: unknown[]): this {
    const bound = rest.find((arg) => typeof arg === 'function') as (() => void) | undefined;
    const address = rest.find((arg) => typeof arg === 'string');
    if (bound) this.once('listening', bound);
    try {
      this.bindSync(typeof first === 'object' ? first : { port: first, address });
    } catch (error) {
      nextTick(() => this.emit('error', error));
    }
    return this;
  }

  /** Takes (message, port, address, callback) or (message, offset, length, port, address, callback). */
  send(message: string | Uint8Array, ...rest: unknown[]): void {
    const hasRange = typeof rest[1] === 'number';
    const [offset, length] = rest as [number, number];
    const bytes = hasRange ? bytesOf(message).subarray(offset, offset + length) : bytesOf(message);
    const [port, address, sent] = rest.slice(hasRange ? 2 : 0) as [number, string, Sent | undefined];
    if (this.#watcher === undefined && !this.#isClosed) this.bindSync();
    const fd = this.#fd();
    if (this.#queue.push({ bytes, address, port, sent }) === 1) this.#flush(fd);
  }

  close(closed?: () => void): this {
    if (this.#isClosed) throw notRunning();
    this.#isClosed = true;
    this.#watcher?.stop();
    if (this.#watcher) libc.close(this.#watcher.fd);
    this.#watcher = undefined;
    for (const { sent } of this.#queue.splice(0)) if (sent) nextTick(sent, codedError('ECANCELED', 'send ECANCELED'));
    if (closed) this.once('close', closed);
    nextTick(() => this.emit('close'));
    return this;
  }

  address(): AddressInfo | undefined {
    return addressOf(libc.getsockname, this.#fd());
  }

  setBroadcast(on: boolean): void {
    setOption(this.#fd(), SOL_SOCKET, SO_BROADCAST, on);
  }

  setRecvBufferSize(bytes: number): void {
    setOption(this.#fd(), SOL_SOCKET, SO_RCVBUF, bytes);
  }

  setMulticastTTL(hops: number): void {
    setOption(this.#fd(), IPPROTO_IP, IP_MULTICAST_TTL, hops);
  }

  setMulticastLoopback(on: boolean): void {
    setOption(this.#fd(), IPPROTO_IP, IP_MULTICAST_LOOP, on);
  }

  addMembership(group: string, local?: string): void {
    this.#membership('addMembership', IP_ADD_MEMBERSHIP, group, local);
  }

  dropMembership(group: string, local?: string): void {
    this.#membership('dropMembership', IP_DROP_MEMBERSHIP, group, local);
  }

  unref(): this {
    this.#isReferenced = false;
    if (this.#watcher) this.#watcher.isReferenced = false;
    return this;
  }

  #fd(): number {
    if (this.#watcher === undefined) throw notRunning();
    return this.#watcher.fd;
  }

  #open(address = this.#options.type === 'udp6' ? '::' : '0.0.0.0', port = 0): number {
    const { type, reuseAddr, ipv6Only } = this.#options;
    const local = ipAddress(address, port);
    const fd = checked(libc.socket(type === 'udp6' ? AF_INET6 : AF_INET, SOCK_DGRAM | CLOEXEC_NONBLOCK, 0), 'socket');
    try {
      if (reuseAddr) setOption(fd, SOL_SOCKET, SO_REUSEADDR, true);
      if (ipv6Only) setOption(fd, IPPROTO_IPV6, IPV6_V6ONLY, true);
      checked(libc.bind(fd, local, local.length), 'bind', `${address}:${port}`);
      return fd;
    } catch (error) {
      libc.close(fd);
      throw error;
    }
  }

  #membership(syscall: string, option: number, group: string, local = '0.0.0.0'): void {
    const request = Buffer.concat([group, local].map((address) => ipAddress(address, 0).subarray(4, 8)));
    checked(libc.setsockopt(this.#fd(), IPPROTO_IP, option, request, request.length), syscall);
  }

  #flush(fd: number): void {
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      const { bytes, address, port, sent } = next;
      let error: Error | null = null;
      try {
        const to = ipAddress(address, port);
        const result = libc.sendto(fd, bytes, bytes.length, MSG_DONTWAIT, to, to.length);
        if (result < 0 && errno[0] === EAGAIN) return this.#watcher?.onWritable(() => this.#flush(fd));
        checked(result, 'send', `${address}:${port}`);
      } catch (failure) {
        error = failure as Error;
      }
      this.#queue.shift();
      if (sent) nextTick(sent, error, bytes.length);
    }
    this.#watcher?.onWritable(undefined);
  }

  #receive(): void {
    for (let reads = 0; reads < MAX_READS_PER_ROUND && this.#watcher !== undefined; reads++) {
      const senderBytes = Int32Array.of(sender.length);
      const size = libc.recvfrom(this.#watcher.fd, scratch, scratch.length, MSG_DONTWAIT, sender, senderBytes);
      if (size < 0) return void (errno[0] === EAGAIN || this.emit('error', systemError('recvmsg')));
      this.emit('message', Buffer.from(scratch.buffer.slice(0, size)), { ...decodeAddress(sender), size });
    }
  }
}

function notRunning(): Error {
  return codedError('ERR_SOCKET_DGRAM_NOT_RUNNING', 'Not running');
}

export function createSocket(options: SocketOptions | SocketOptions['type']): Socket {
  return new Socket(typeof options === 'string' ? { type: options } : options);
}
