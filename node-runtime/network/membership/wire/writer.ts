// A writer for gossip datagrams.

/** Appends numbers and texts to a buffer of fixed size. It throws a RangeError when the buffer is full. */
export class Writer {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(capacity: number) {
    this.#bytes = Buffer.allocUnsafe(capacity);
  }

  /** The number of bytes written. */
  get length(): number {
    return this.#at;
  }

  u8(value: number): void {
    this.#at = this.#bytes.writeUInt8(value, this.#at);
  }

  u16(value: number): void {
    this.#at = this.#bytes.writeUInt16BE(value, this.#at);
  }

  /** Clamps larger values to the maximum. */
  u32(value: number): void {
    this.#at = this.#bytes.writeUInt32BE(Math.min(value, 0xffffffff), this.#at);
  }

  /** Overwrites a byte that was written earlier. */
  setU8(at: number, value: number): void {
    this.#bytes.writeUInt8(value, at);
  }

  raw(bytes: Uint8Array): void {
    if (this.#at + bytes.length > this.#bytes.length) throw new RangeError('the datagram is full');
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Writes the length in one byte, then the text in ASCII. */
  text(value: string): void {
    const bytes = Buffer.from(value, 'latin1');
    this.u8(bytes.length);
    this.raw(bytes);
  }

  done(): Buffer {
    return this.#bytes.subarray(0, this.#at);
  }
}
