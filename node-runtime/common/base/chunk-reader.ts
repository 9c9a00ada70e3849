// Reads exact byte counts from a stream of arbitrarily sized chunks.

/**
 * The reader keeps nothing of a chunk after requesting the next one, so a returned buffer is valid only until the next
 * read.
 */
export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #truncatedError: () => Error;
  #buffered: Buffer = Buffer.alloc(0);

  /** @param truncatedError creates the error to throw if the stream ends before the requested bytes. */
  constructor(stream: AsyncIterable<Uint8Array>, truncatedError: () => Error) {
    this.#chunks = stream[Symbol.asyncIterator]();
    this.#truncatedError = truncatedError;
  }

  /** Reads `length` bytes. All of a job's memory passes through here, so it copies only if they span chunks. */
  async exactly(length: number): Promise<Buffer> {
    if (this.#buffered.length >= length) return this.#take(length);
    const whole = Buffer.allocUnsafe(length);
    let filled = 0;
    for await (const piece of this.pieces(length)) filled += piece.copy(whole, filled);
    return whole;
  }

  /** Yields `length` bytes in pieces, as they arrive. */
  async *pieces(length: number): AsyncGenerator<Buffer> {
    for (let left = length; left > 0; ) {
      if (this.#buffered.length === 0 && (await this.ended())) throw this.#truncatedError();
      const piece = this.#take(Math.min(left, this.#buffered.length));
      left -= piece.length;
      yield piece;
    }
  }

  async ended(): Promise<boolean> {
    while (this.#buffered.length === 0) {
      const more = await this.#chunks.next();
      if (more.done) return true;
      this.#buffered = Buffer.from(more.value.buffer, more.value.byteOffset, more.value.length);
    }
    return false;
  }

  #take(length: number): Buffer {
    const part = this.#buffered.subarray(0, length);
    this.#buffered = this.#buffered.subarray(length);
    return part;
  }
}
