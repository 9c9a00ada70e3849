// A bounds-checked reader for gossip datagrams.
import { PlumpError } from '../../base/errors.ts';

/** Reads what {@link Writer} wrote. Each method takes the name of the field for its error message. */
export class Reader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  u8(what: string, max = 0xff): number {
    return this.#number(this.raw(1, what).readUInt8(0), max, what);
  }

  u16(what: string): number {
    return this.raw(2, what).readUInt16BE(0);
  }

  u32(what: string): number {
    return this.raw(4, what).readUInt32BE(0);
  }

  raw(length: number, what: string): Buffer {
    if (this.#at + length > this.#bytes.length) throw invalidField(what);
    this.#at += length;
    return this.#bytes.subarray(this.#at - length, this.#at);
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

  #number(value: number, max: number, what: string): number {
    if (value > max) throw invalidField(what);
    return value;
  }
}

/** Creates the error for an invalid field. */
export function invalidField(what: string): PlumpError {
  return new PlumpError('PLUMP_PROTOCOL', `cannot decode a gossip datagram: invalid ${what}`);
}
