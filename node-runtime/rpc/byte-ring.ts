// A first-in, first-out queue of bytes in one reused buffer.

const INITIAL_BYTES = 4096;

/** It allocates nothing for incoming chunks, so that a job's memory does not pass through the garbage collector. */
export class ByteRing {
  #bytes = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  #start = 0;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Copies the chunk in, and grows if it does not fit. */
  push(chunk: Uint8Array): void {
    if (this.#length + chunk.length > this.#bytes.length) this.#grow(this.#length + chunk.length);
    const end = (this.#start + this.#length) % this.#bytes.length;
    const untilWrap = this.#bytes.length - end;
    if (chunk.length <= untilWrap) this.#bytes.set(chunk, end);
    else {
      this.#bytes.set(chunk.subarray(0, untilWrap), end);
      this.#bytes.set(chunk.subarray(untilWrap));
    }
    this.#length += chunk.length;
  }

  /** Removes the oldest bytes, which must be there, and returns them in a buffer of their own. */
  shift(length: number): Buffer {
    const taken = Buffer.allocUnsafe(length);
    this.#copyTo(taken, length);
    this.#start = (this.#start + length) % this.#bytes.length;
    this.#length -= length;
    return taken;
  }

  #grow(neededBytes: number): void {
    const larger = Buffer.allocUnsafeSlow(Math.max(neededBytes, 2 * this.#bytes.length));
    this.#copyTo(larger, this.#length);
    this.#bytes = larger;
    this.#start = 0;
  }

  #copyTo(target: Buffer, length: number): void {
    const copied = this.#bytes.copy(target, 0, this.#start, Math.min(this.#bytes.length, this.#start + length));
    if (copied < length) this.#bytes.copy(target, copied, 0, length - copied);
  }
}
