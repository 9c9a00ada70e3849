// One connection between the source and the target of a migration. It carries short JSON messages and image blocks.
import type { Socket } from 'node:net';
import type { Decoder } from '../../common/base/decoder.ts';
import { PlumpError } from '../../common/base/errors.ts';
import { ReceiveBuffer } from './receive-buffer.ts';

/** A message is its length (u32le) followed by JSON. A length of 0 is a heartbeat. */
const LENGTH_BYTES = 4;
const MAX_MESSAGE_BYTES = 32 * 1024;
/** Reading pauses above this amount, so that TCP slows the sender down. It exceeds the size of any single read. */
const MAX_BUFFERED_BYTES = 2 ** 20 + 2 ** 16;

/** Reads exact byte counts from a socket. Only one read may be pending at a time. */
export class ImageLink implements Disposable {
  readonly #socket: Socket;
  readonly #buffered = new ReceiveBuffer();
  #reader: { readonly length: number; readonly wake: () => void } | undefined;
  #failure: Error | undefined;
  #silence: NodeJS.Timeout | undefined;
  readonly #closed = Promise.withResolvers<void>();

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.deliver(chunk));
    socket.on('error', (error) => this.#fail(error));
    for (const event of ['end', 'close']) socket.on(event, () => this.#fail(new Error('the connection was closed')));
  }

  /** Resolves when the connection has ended for any reason. */
  get closed(): Promise<void> {
    return this.#closed.promise;
  }

  /** Ends the connection if the peer sends nothing for this long. Undefined removes the limit. */
  limitSilence(ms: number | undefined): void {
    clearTimeout(this.#silence);
    const expire = () => this.destroy(new Error(`no heartbeat for ${Number(ms) / 1000} s`));
    this.#silence = ms === undefined || this.#failure ? undefined : setTimeout(expire, ms);
  }

  /** Returns the next `length` bytes, which are valid until the next read. Bytes from before a failure can still be read. */
  async read(length: number): Promise<Buffer> {
    this.#buffered.recycle();
    while (this.#buffered.length < length) {
      if (this.#failure) throw this.#failure;
      if (this.#socket.isPaused()) this.#socket.resume();
      await new Promise<void>((wake) => void (this.#reader = { length, wake }));
    }
    return this.#buffered.take(length);
  }

  /** Resolves when the kernel has accepted the bytes. */
  write(bytes: Uint8Array): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#failure) return reject(this.#failure);
      this.#socket.write(bytes, (error) => (error ? reject(this.#failure ?? error) : resolve()));
    });
  }

  /** @throws PlumpError PLUMP_PROTOCOL if the message is invalid, or the error of the connection */
  async receive<T>(decode: Decoder<T>): Promise<T> {
    let length = 0;
    while (length === 0) length = (await this.read(LENGTH_BYTES)).readUInt32LE(0);
    if (length > MAX_MESSAGE_BYTES) throw invalid(`it has ${length} bytes (maximum ${MAX_MESSAGE_BYTES})`);
    return decode(parse(await this.read(length)), 'the message');
  }

  /** A failure to send shows at the next read. */
  send(message: object): void {
    const bytes = Buffer.from(`${' '.repeat(LENGTH_BYTES)}${JSON.stringify(message)}`);
    bytes.writeUInt32LE(bytes.length - LENGTH_BYTES);
    this.write(bytes).catch(() => {});
  }

  /** Sends a heartbeat, unless the peer has stopped reading. */
  beat(): void {
    if (this.#socket.writableLength === 0) this.write(Buffer.alloc(LENGTH_BYTES)).catch(() => {});
  }

  /** Closes the connection. The kernel still sends what it has accepted. Other operations fail with this error. */
  destroy(error: Error): void {
    this.#fail(error);
    this.#socket.destroy();
  }

  [Symbol.dispose](): void {
    this.destroy(new Error('the connection was closed'));
  }

  /** Takes bytes from the socket. A socket with the `onread` option has no `data` events, and calls this instead. */
  deliver(chunk: Uint8Array): void {
    this.#silence?.refresh();
    this.#buffered.push(chunk);
    if (this.#buffered.length >= MAX_BUFFERED_BYTES) this.#socket.pause();
    // TLS delivers 16 kB at a time, so the reader is woken only when all of its bytes are there.
    if (this.#reader && this.#buffered.length >= this.#reader.length) this.#wake();
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.limitSilence(undefined);
    this.#wake();
    this.#closed.resolve();
  }

  #wake(): void {
    this.#reader?.wake();
    this.#reader = undefined;
  }
}

function parse(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString('utf8'));
  } catch {
    throw invalid('it is not JSON');
  }
}

function invalid(reason: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `invalid message on an image connection: ${reason}`);
}
