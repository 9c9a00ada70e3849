/**
 * Pieces of the length that is asked for, out of chunks of any length. Nothing of a chunk is kept once the next one is asked for, and
 * so a piece is good until the next one is.
 */
export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #early: () => Error;
  #have: Buffer = Buffer.alloc(0);

  /** @param early what to throw when the stream ends before the bytes that are asked for */
  constructor(stream: AsyncIterable<Uint8Array>, early: () => Error) {
    this.#chunks = stream[Symbol.asyncIterator]();
    this.#early = early;
  }

  /** All memory of a job passes here: it is copied only where it lies in several chunks. */
  async exactly(length: number): Promise<Buffer> {
    if (this.#have.length >= length) return this.#take(length);
    const whole = Buffer.allocUnsafe(length);
    let filled = 0;
    for await (const piece of this.pieces(length)) filled += piece.copy(whole, filled);
    return whole;
  }

  /** So many bytes, in pieces as they come. */
  async *pieces(length: number): AsyncGenerator<Buffer> {
    for (let left = length; left > 0; ) {
      if (this.#have.length === 0 && (await this.ended())) throw this.#early();
      const piece = this.#take(Math.min(left, this.#have.length));
      left -= piece.length;
      yield piece;
    }
  }

  async ended(): Promise<boolean> {
    while (this.#have.length === 0) {
      const more = await this.#chunks.next();
      if (more.done) return true;
      this.#have = Buffer.from(more.value.buffer, more.value.byteOffset, more.value.length);
    }
    return false;
  }

  #take(length: number): Buffer {
    const part = this.#have.subarray(0, length);
    this.#have = this.#have.subarray(length);
    return part;
  }
}
