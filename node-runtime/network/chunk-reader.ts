/** Pieces of the length that is asked for, out of chunks of any length. */
export class ChunkReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #early: () => Error;
  #have: Buffer = Buffer.alloc(0);

  /** @param early what to throw when the stream ends before the bytes that are asked for */
  constructor(stream: AsyncIterable<Uint8Array>, early: () => Error) {
    this.#chunks = stream[Symbol.asyncIterator]();
    this.#early = early;
  }

  async exactly(length: number): Promise<Buffer> {
    while (this.#have.length < length) if (!(await this.#more())) throw this.#early();
    return this.#take(length);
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
    while (this.#have.length === 0) if (!(await this.#more())) return true;
    return false;
  }

  /** All memory of a job passes here: a chunk is copied only where a piece begins in the one before. @returns false at the end */
  async #more(): Promise<boolean> {
    const more = await this.#chunks.next();
    if (more.done) return false;
    const chunk = Buffer.from(more.value.buffer, more.value.byteOffset, more.value.length);
    this.#have = this.#have.length === 0 ? chunk : Buffer.concat([this.#have, chunk]);
    return true;
  }

  #take(length: number): Buffer {
    const part = this.#have.subarray(0, length);
    this.#have = this.#have.subarray(length);
    return part;
  }
}
