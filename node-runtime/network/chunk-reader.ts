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
    while (this.#have.length < length) await this.#more();
    return this.#take(length);
  }

  async atMost(length: number): Promise<Buffer> {
    while (this.#have.length === 0) await this.#more();
    return this.#take(Math.min(length, this.#have.length));
  }

  async ended(): Promise<boolean> {
    if (this.#have.length > 0) return false;
    for (let more = await this.#chunks.next(); !more.done; more = await this.#chunks.next())
      if (more.value.length > 0) return false;
    return true;
  }

  /** All memory of a job passes here: a chunk is copied only where a piece begins in the one before. */
  async #more(): Promise<void> {
    const more = await this.#chunks.next();
    if (more.done) throw this.#early();
    const chunk = Buffer.from(more.value.buffer, more.value.byteOffset, more.value.length);
    this.#have = this.#have.length === 0 ? chunk : Buffer.concat([this.#have, chunk]);
  }

  #take(length: number): Buffer {
    const part = this.#have.subarray(0, length);
    this.#have = this.#have.subarray(length);
    return part;
  }
}
