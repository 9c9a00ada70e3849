// A socket for a job's memory, which is read in large chunks into one reused buffer.
import { Socket, type SocketConstructorOpts } from 'node:net';

/** The buffer grows with the stream, because large allocations start the garbage collector during a job's pause. */
const FIRST_CHUNK_BYTES = 128 * 1024;
const CHUNK_BYTES = 2 ** 20;
const SHORT_STREAM_BYTES = 4 * 2 ** 20;

/** {@link chunks} is the only way to read it. A chunk is valid until the next one is requested. */
export class BulkSocket extends Socket {
  readonly #inbox: Inbox;

  constructor(fd: number) {
    const inbox: Inbox = { chunk: undefined, wake: () => {} };
    let [space, total] = [Buffer.allocUnsafe(FIRST_CHUNK_BYTES), 0];
    const buffer = () =>
      total < SHORT_STREAM_BYTES || space.length === CHUNK_BYTES ? space : (space = Buffer.allocUnsafe(CHUNK_BYTES));
    const callback = (length: number, bytes: Uint8Array) => {
      total += length;
      inbox.chunk = bytes.subarray(0, length);
      inbox.wake();
      // This pauses the socket, so that the next read does not overwrite the chunk.
      return false;
    };
    super({ fd, readable: true, writable: true, onread: { buffer, callback } } as SocketConstructorOpts);
    this.#inbox = inbox;
    this.once('close', () => inbox.wake());
  }

  /** Resolves to true when a chunk can be read, and to false if the socket is closed before that. */
  async hasChunk(): Promise<boolean> {
    const inbox = this.#inbox;
    if (inbox.chunk === undefined && !this.destroyed)
      await new Promise<void>((wake) => {
        inbox.wake = wake;
        this.resume();
      });
    return inbox.chunk !== undefined;
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    const inbox = this.#inbox;
    while (await this.hasChunk()) {
      yield inbox.chunk as Uint8Array;
      inbox.chunk = undefined;
    }
  }
}

interface Inbox {
  /** The bytes that have not been consumed. */
  chunk: Uint8Array | undefined;
  wake(): void;
}
