// `Socket` of node:net: a duplex stream on a non-blocking descriptor.
import type { AddressInfo } from 'node:net';
import type { DuplexOptions } from 'node:stream';
import { CLOEXEC_NONBLOCK, EAGAIN, EINPROGRESS, OPEN_FLAGS } from '../constants.ts';
import { checked, codedError, systemError } from '../errors.ts';
import { errno, libc } from '../host.ts';
import { nextTick, Timer, timerDelay, Watcher } from '../loop.ts';
import { addressOf, ipAddress, SOL_SOCKET, unixAddress } from '../socket-address.ts';
import { Duplex } from './stream.ts';

export const SOCK_STREAM = 1;
const [F_GETFL, F_SETFL] = [3, 4];
const [SO_ERROR, SO_KEEPALIVE] = [4, 9];
const [IPPROTO_TCP, TCP_NODELAY, TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT] = [6, 1, 4, 5, 6];
const SHUT_WR = 1;

type Done = (error?: Error | null) => void;

export interface SocketOptions {
  readonly fd?: number;
  readonly readable?: boolean;
  readonly writable?: boolean;
  readonly allowHalfOpen?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ConnectOptions {
  readonly path?: string | undefined;
  readonly host?: string | undefined;
  readonly port?: number | undefined;
}

const scratch = new Uint8Array(65_536);

export class Socket extends Duplex {
  connecting = false;
  bytesRead = 0;
  bytesWritten = 0;
  /** Node.js keeps the descriptor here, and the agent reads it for getsockopt(2). */
  _handle: Watcher | undefined;
  #idleTimer: Timer | undefined;
  #peer: AddressInfo | undefined;
  /** The write or shutdown that waits for the connection or for buffer space. */
  #pending: { retry(): void; readonly done: Done } | undefined;

  constructor({ fd, readable = true, writable = true, allowHalfOpen = false, signal }: SocketOptions = {}) {
    super({ allowHalfOpen, readable, writable, signal } as DuplexOptions);
    if (fd === undefined) return;
    libc.fcntl(fd, F_SETFL, checked(libc.fcntl(fd, F_GETFL), 'fcntl') | OPEN_FLAGS.O_NONBLOCK);
    this._handle = new Watcher(fd);
    // Reading starts at once, so that a socket without a consumer still notices the end of its connection.
    if (readable) this.read(0);
  }

  get remoteAddress(): string | undefined {
    return this.#peerAddress()?.address;
  }

  get remotePort(): number | undefined {
    return this.#peerAddress()?.port;
  }

  address(): AddressInfo | object {
    return addressOf(libc.getsockname, this._handle?.fd ?? -1) ?? {};
  }

  connect({ path, host = '127.0.0.1', port = 0 }: ConnectOptions): this {
    const name = path ?? `${host}:${port}`;
    this.connecting = true;
    try {
      const address = path === undefined ? ipAddress(host, port) : unixAddress(path);
      const fd = checked(libc.socket(address[0], SOCK_STREAM | CLOEXEC_NONBLOCK, 0), 'connect', name);
      this._handle = new Watcher(fd);
      if (libc.connect(fd, address, address.length) !== 0 && errno[0] !== EINPROGRESS)
        throw systemError('connect', name);
      this._handle.onWritable(() => this.#connected(fd, name));
    } catch (error) {
      nextTick(() => this.destroy(error as Error));
    }
    return this;
  }

  setTimeout(ms: number, listener?: () => void): this {
    this.#idleTimer?.close();
    const expired = () => void this.emit('timeout');
    this.#idleTimer = ms > 0 && !this.destroyed ? new Timer(expired, timerDelay(ms), false).unref() : undefined;
    return listener ? this.once('timeout', listener) : this;
  }

  setNoDelay(on = true): this {
    return this.#setOption(IPPROTO_TCP, TCP_NODELAY, Number(on));
  }

  /** Like Node.js, sends ten probes a second apart. */
  setKeepAlive(on = false, delayMs = 0): this {
    if (on && delayMs >= 1000) {
      this.#setOption(IPPROTO_TCP, TCP_KEEPIDLE, delayMs / 1000);
      this.#setOption(IPPROTO_TCP, TCP_KEEPINTVL, 1);
      this.#setOption(IPPROTO_TCP, TCP_KEEPCNT, 10);
    }
    return this.#setOption(SOL_SOCKET, SO_KEEPALIVE, Number(on));
  }

  ref(): this {
    if (this._handle) this._handle.isReferenced = true;
    return this;
  }

  unref(): this {
    if (this._handle) this._handle.isReferenced = false;
    return this;
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    if (!this.connecting) this._handle?.onReadable(this.#receive);
  }

  override _write(chunk: Buffer, _encoding: string, done: Done): void {
    if (this.connecting) return this.#wait(() => this._write(chunk, '', done), done);
    if (this._handle === undefined) return done(codedError('ERR_SOCKET_CLOSED', 'Socket is closed'));
    const written = libc.write(this._handle.fd, chunk, chunk.length);
    if (written < 0 && errno[0] !== EAGAIN) return done(systemError('write'));
    if (written > 0) {
      this.bytesWritten += written;
      this.#idleTimer?.refresh();
    }
    if (written === chunk.length) done();
    else this.#wait(() => this._write(chunk.subarray(Math.max(written, 0)), '', done), done);
  }

  override _final(done: Done): void {
    if (this.connecting) return this.#wait(() => this._final(done), done);
    libc.shutdown(this._handle?.fd ?? -1, SHUT_WR);
    done();
  }

  override _destroy(error: Error | null, done: Done): void {
    this.connecting = false;
    this.#idleTimer?.close();
    this._handle?.stop();
    if (this._handle) libc.close(this._handle.fd);
    this._handle = undefined;
    const pending = this.#pending;
    this.#pending = undefined;
    done(error);
    pending?.done(error ?? codedError('ECANCELED', 'write ECANCELED'));
  }

  #peerAddress(): AddressInfo | undefined {
    return (this.#peer ??= addressOf(libc.getpeername, this._handle?.fd ?? -1));
  }

  /** Node.js ignores failures too, such as a TCP option on a Unix socket. */
  #setOption(level: number, name: number, value: number): this {
    libc.setsockopt(this._handle?.fd ?? -1, level, name, Int32Array.of(value), 4);
    return this;
  }

  #wait(retry: () => void, done: Done): void {
    this.#pending = { retry, done };
    if (!this.connecting) this._handle?.onWritable(() => this.#retry());
  }

  #retry(): void {
    const pending = this.#pending;
    this.#pending = undefined;
    this._handle?.onWritable(undefined);
    pending?.retry();
  }

  #connected(fd: number, name: string): void {
    const error = new Int32Array(1);
    libc.getsockopt(fd, SOL_SOCKET, SO_ERROR, error, Int32Array.of(4));
    if (error[0] !== 0) return void this.destroy(systemError('connect', name, error[0]));
    this.connecting = false;
    this._read();
    this.#retry();
    this.emit('connect');
  }

  readonly #receive = (): void => {
    const watcher = this._handle as Watcher;
    const length = libc.read(watcher.fd, scratch, scratch.length);
    if (length < 0) return void (errno[0] === EAGAIN || this.destroy(systemError('read')));
    this.#idleTimer?.refresh();
    this.bytesRead += length;
    if (length > 0 && this.push(Buffer.from(scratch.buffer.slice(0, length)))) return;
    watcher.onReadable(undefined);
    if (length > 0) return;
    this.push(null);
    this.read(0);
  };
}
