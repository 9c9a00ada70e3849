// A bounds-checked reader for gossip datagrams.
import { PlumpError } from '../../../common/base/errors.ts';

/** Reads what {@link Writer} wrote. Each method takes the name of the field for its error message. */
export class Reader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  u8(what: string, max = 0xff): number {
    return this.#number(this.#bytes[this.#take(1, what)] as number, max, what);
  }

  u16(what: string): number {
    return this.#bytes.readUInt16BE(this.#take(2, what));
  }

  u32(what: string): number {
    return this.#bytes.readUInt32BE(this.#take(4, what));
  }

  raw(length: number, what: string): Buffer {
    return this.#bytes.subarray(this.#take(length, what), this.#at);
  }

  /** Skips these bytes if they come next, and returns whether they did. */
  skip(expected: Uint8Array): boolean {
    const end = Math.min(this.#bytes.length, this.#at + expected.length);
    const isNext = this.#bytes.compare(expected, 0, expected.length, this.#at, end) === 0;
    if (isNext) this.#at = end;
    return isNext;
  }

  text(max: number, what: string, pattern: RegExp): string {
    const text = this.raw(this.u8(what, max), what).toString('latin1');
    if (!pattern.test(text)) throw invalidField(what);
    return text;
  }

  /** Throws if any bytes remain. */
  end(): void {
    if (this.#at !== this.#bytes.length) throw invalidField(`length (${this.#bytes.length - this.#at} trailing bytes)`);
  }

  /** Returns the position of the next `length` bytes, and moves past them. */
  #take(length: number, what: string): number {
    if (this.#at + length > this.#bytes.length) throw invalidField(what);
    this.#at += length;
    return this.#at - length;
  }

  #number(value: number, max: number, what: string): number {
    if (value > max) throw invalidField(what);
    return value;
  }
}

/** Creates the error for an invalid field. */
export function invalidField(what: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `cannot decode a gossip datagram: invalid ${what}`);
}
