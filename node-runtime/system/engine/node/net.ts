// node:net: servers and connections on Unix and TCP sockets.
import type { AddressInfo } from 'node:net';
import { CLOEXEC_NONBLOCK, EAGAIN } from '../constants.ts';
import { checked, codedError } from '../errors.ts';
import { errno, libc } from '../host.ts';
import { nextTick, Timer, Watcher } from '../loop.ts';
import { addressOf, ipAddress, ipVersion, SOL_SOCKET, setOption, unixAddress } from '../socket-address.ts';
import { EventEmitter } from './events.ts';
import { type ConnectOptions, SOCK_STREAM, Socket, type SocketOptions } from './net-socket.ts';

export { Socket };

const SO_REUSEADDR = 2;
const BACKLOG = 511;
const ACCEPT_RETRY_MS = 100;

export const isIP = ipVersion;
export const isIPv4 = (text: string) => ipVersion(text) === 4;
export const isIPv6 = (text: string) => ipVersion(text) === 6;

/** Brings the arguments (path), (port, host) and (options), each with an optional callback, into one form. */
function normalize<T extends ConnectOptions>(args: readonly unknown[]): [T, (() => void) | undefined] {
  const [first, second] = args;
  const host = typeof second === 'string' ? second : undefined;
  const options =
    typeof first === 'object' ? first : typeof first === 'string' ? { path: first } : { port: first, host };
  return [options as T, args.find((arg) => typeof arg === 'function') as (() => void) | undefined];
}

export function connect(...args: unknown[]): Socket {
  const [options, connected] = normalize<ConnectOptions & SocketOptions & { timeout?: number }>(args);
  const socket = new Socket(options).connect(options).setTimeout(options.timeout ?? 0);
  return connected ? socket.once('connect', connected) : socket;
}

interface ServerOptions {
  readonly allowHalfOpen?: boolean;
  readonly noDelay?: boolean;
  readonly keepAlive?: boolean;
  readonly keepAliveInitialDelay?: number;
}

export class Server extends EventEmitter {
  maxConnections = Number.POSITIVE_INFINITY;
  protected readonly sockets = new Set<Socket>();
  readonly #options: ServerOptions;
  #watcher: Watcher | undefined;
  #path: string | undefined;

  constructor(options: ServerOptions = {}) {
    super();
    this.#options = options;
  }

  get listening(): boolean {
    return this.#watcher !== undefined;
  }

  listen(...args: unknown[]): this {
    const [options, listening] = normalize<ConnectOptions & { fd?: number }>(args);
    if (listening) this.once('listening', listening);
    try {
      this.#watcher = new Watcher(options.fd ?? listeningSocket(options));
      this.#watcher.onReadable(this.#accept);
      this.#path = options.path;
      nextTick(() => this.emit('listening'));
    } catch (error) {
      nextTick(() => this.emit('error', error));
    }
    return this;
  }

  address(): AddressInfo | string | null {
    return this.#path ?? addressOf(libc.getsockname, this.#watcher?.fd ?? -1) ?? null;
  }

  /** Stops accepting connections. The `close` event follows when the last one has ended. */
  close(done?: (error?: Error) => void): this {
    const error = this.listening ? undefined : codedError('ERR_SERVER_NOT_RUNNING', 'Server is not running.');
    if (done) this.once('close', () => done(error));
    if (this.#watcher) {
      this.#watcher.stop();
      libc.close(this.#watcher.fd);
      if (this.#path?.startsWith('\0') === false) libc.unlink(this.#path);
    }
    this.#watcher = undefined;
    this.#closeIfIdle();
    return this;
  }

  unref(): this {
    if (this.#watcher) this.#watcher.isReferenced = false;
    return this;
  }

  #closeIfIdle(): void {
    if (!this.listening && this.sockets.size === 0) nextTick(() => this.emit('close'));
  }

  readonly #accept = (): void => {
    const fd = libc.accept4(this.#watcher?.fd, null, null, CLOEXEC_NONBLOCK);
    if (fd < 0) return void (errno[0] === EAGAIN || this.#pause());
    if (this.sockets.size >= this.maxConnections) return void libc.close(fd);
    const { allowHalfOpen, noDelay, keepAlive, keepAliveInitialDelay } = this.#options;
    const socket = new Socket({ fd, allowHalfOpen });
    if (noDelay) socket.setNoDelay();
    if (keepAlive) socket.setKeepAlive(true, keepAliveInitialDelay);
    this.sockets.add(socket);
    socket.once('close', () => {
      this.sockets.delete(socket);
      this.#closeIfIdle();
    });
    this.emit('connection', socket);
  };

  /** Without free descriptors or memory the socket stays readable, and retrying at once would use all CPU time. */
  #pause(): void {
    this.#watcher?.stop();
    new Timer(() => this.#watcher?.onReadable(this.#accept), ACCEPT_RETRY_MS, false);
  }
}

function listeningSocket({ path, host = '0.0.0.0', port = 0 }: ConnectOptions): number {
  const name = path ?? `${host}:${port}`;
  const address = path === undefined ? ipAddress(host, port) : unixAddress(path);
  const fd = checked(libc.socket(address[0], SOCK_STREAM | CLOEXEC_NONBLOCK, 0), 'listen', name);
  try {
    setOption(fd, SOL_SOCKET, SO_REUSEADDR, true);
    checked(libc.bind(fd, address, address.length), 'listen', name);
    checked(libc.listen(fd, BACKLOG), 'listen', name);
    return fd;
  } catch (error) {
    libc.close(fd);
    throw error;
  }
}

type Accepted = (socket: Socket) => void;

export function createServer(options?: ServerOptions | Accepted, accepted?: Accepted): Server {
  if (typeof options === 'function') return createServer({}, options);
  const server = new Server(options);
  return accepted ? server.on('connection', accepted) : server;
}
