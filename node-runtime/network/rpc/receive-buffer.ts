// Collects the chunks of a socket, and hands them out in other sizes without a further copy.

const INITIAL_BYTES = 4096;

/** It reuses one buffer, so that a job's memory does not pass through the allocator and the garbage collector. */
export class ReceiveBuffer {
  #bytes = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  #start = 0;
  #end = 0;

  get length(): number {
    return this.#end - this.#start;
  }

  /** Copies the chunk in. If it does not fit, a larger buffer takes over, so that a taken view stays intact. */
  push(chunk: Uint8Array): void {
    if (this.#end + chunk.length > this.#bytes.length)
      this.#moveTo(Buffer.allocUnsafeSlow(2 * (this.#end + chunk.length)));
    this.#bytes.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /** Removes the oldest bytes, which must be there. The view is valid until {@link recycle}. */
  take(length: number): Buffer {
    return this.#bytes.subarray(this.#start, (this.#start += length));
  }

  /** Reuses the space of the taken bytes, once they outweigh the bytes that must be moved for it. */
  recycle(): void {
    if (this.#start > this.length) this.#moveTo(this.#bytes);
  }

  #moveTo(target: Buffer<ArrayBuffer>): void {
    this.#end = this.#bytes.copy(target, 0, this.#start, this.#end);
    this.#start = 0;
    this.#bytes = target;
  }
}
