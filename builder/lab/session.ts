// A program or socket connection in a VM as a duplex stream, with flow control for its input.

import { Duplex } from 'node:stream';
import { FRAME, STDIN_WINDOW } from './frames.ts';

type Send = (type: number, payload?: Uint8Array) => void;

/** Reading yields the program's stdout. Writes go to its stdin, no faster than the VM consumes them. */
export class Session extends Duplex {
  /** Resolves with the exit status (128 + signal), or rejects when the channel is lost first. */
  readonly exited: Promise<number>;
  readonly #send: Send;
  readonly #exit = Promise.withResolvers<number>();
  readonly #stderr: ((chunk: Buffer) => void) | undefined;
  readonly #waiting: { chunk: Buffer; done: (error?: Error | null) => void }[] = [];
  #credit = STDIN_WINDOW;

  constructor(send: Send, onStderr?: (chunk: Buffer) => void) {
    super({ autoDestroy: false, allowHalfOpen: true });
    this.#send = send;
    this.#stderr = onStderr;
    this.exited = this.#exit.promise;
    this.exited.catch(() => {});
  }

  /** Sends a signal to the program's process group. */
  signal(number: number): void {
    this.#send(FRAME.signal, Uint8Array.of(number));
  }

  /** Sets the size of the program's terminal. */
  resize(rows: number, columns: number): void {
    const size = Buffer.alloc(4);
    size.writeUInt16LE(rows, 0);
    size.writeUInt16LE(columns, 2);
    this.#send(FRAME.windowSize, size);
  }

  /** Handles a frame from the VM. Returns true if it was the session's last frame. */
  receive(type: number, payload: Buffer): boolean {
    if (type === FRAME.stdout) this.push(Buffer.from(payload));
    else if (type === FRAME.stderr) this.#stderr?.(Buffer.from(payload));
    else if (type === FRAME.taken) this.#grant(payload.readUInt32LE(0));
    else if (type === FRAME.exit) this.#end(payload.readInt32LE(0));
    return type === FRAME.exit;
  }

  /** Fails the session because its channel has closed. */
  lose(error: Error): void {
    this.#exit.reject(error);
    // An 'error' event without a listener would crash the process. `exited` reports the error anyway.
    this.on('error', () => {});
    this.destroy(error);
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    this.#waiting.push({ chunk, done });
    this.#pump();
  }

  override _final(done: () => void): void {
    this.#send(FRAME.stdinEof);
    done();
  }

  #grant(bytes: number): void {
    this.#credit += bytes;
    this.#pump();
  }

  #pump(): void {
    for (let next = this.#waiting[0]; next !== undefined && this.#credit > 0; next = this.#waiting[0]) {
      const part = next.chunk.subarray(0, Math.min(this.#credit, 16 * 1024));
      this.#credit -= part.length;
      next.chunk = next.chunk.subarray(part.length);
      this.#send(FRAME.stdin, part);
      if (next.chunk.length > 0) continue;
      this.#waiting.shift();
      next.done();
    }
  }

  #end(status: number): void {
    this.push(null);
    for (const { done } of this.#waiting.splice(0)) done();
    this.#exit.resolve(status);
  }
}
