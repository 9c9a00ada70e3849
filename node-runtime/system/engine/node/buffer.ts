// node:buffer: the `buffer` package, with text conversions in C because its own are slow in an interpreter.
import { Buffer as PackageBuffer } from 'buffer/index.js';
import { host } from '../host.ts';

export const Buffer = PackageBuffer as unknown as typeof globalThis.Buffer;

type Method = (this: unknown, ...args: unknown[]) => unknown;
const prototype = Buffer.prototype as Record<string, Method>;
const original = {
  from: Buffer.from as Method,
  byteLength: Buffer.byteLength as Method,
  toString: prototype['toString'] as Method,
  write: prototype['write'] as Method,
  copy: prototype['copy'] as Method,
  equals: prototype['equals'] as Method,
};

const isUtf8Name = (encoding: unknown) => encoding === undefined || encoding === 'utf8' || encoding === 'utf-8';
const isLatin1Name = (encoding: unknown) => encoding === 'latin1' || encoding === 'binary';
const plain = (bytes: Uint8Array, start = 0, end = bytes.length) =>
  new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start);
const asBuffer = (bytes: Uint8Array) => Object.setPrototypeOf(bytes, Buffer.prototype) as Buffer;

Object.assign(Buffer, {
  from(value: unknown, encoding?: unknown, length?: unknown) {
    if (typeof value !== 'string') return original.from(value, encoding, length);
    if (isUtf8Name(encoding)) return asBuffer(new Uint8Array(host.encodeUtf8(value.toWellFormed())));
    if (isLatin1Name(encoding)) return asBuffer(new Uint8Array(host.encodeLatin1(value)));
    // The package's base64 decoder also accepts the URL alphabet.
    return original.from(value, encoding === 'base64url' ? 'base64' : encoding);
  },
  byteLength: (value: unknown, encoding?: unknown) =>
    typeof value === 'string' && isUtf8Name(encoding)
      ? host.encodeUtf8(value).byteLength
      : original.byteLength(value, encoding),
});

Object.assign(prototype, {
  toString(this: Buffer, encoding?: string, start = 0, end = this.length) {
    const first = Math.min(Math.max(start, 0), this.length);
    const range = () => plain(this, first, Math.max(first, Math.min(end, this.length)));
    if (isUtf8Name(encoding)) return host.decodeUtf8(range());
    if (isLatin1Name(encoding)) return host.decodeLatin1(range());
    if (encoding !== 'base64url') return original.toString.call(this, encoding, start, end);
    return this.toString('base64', start, end).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
  },
  write(this: Buffer, text: string, offset: unknown = 0, ...rest: unknown[]) {
    const bytes = typeof offset === 'number' && rest.length === 0 ? Buffer.from(text) : undefined;
    // The package handles the other forms, and text that must be cut off between two characters.
    if (bytes === undefined || (offset as number) + bytes.length > this.length)
      return original.write.call(this, text, offset, ...rest);
    this.set(bytes, offset as number);
    return bytes.length;
  },
  // Node.js accepts any Uint8Array in these two, and the package only a Buffer.
  copy(this: Buffer, target: Uint8Array, ...range: unknown[]) {
    return original.copy.call(this, asBuffer(plain(target)), ...range);
  },
  equals(this: Buffer, other: Uint8Array) {
    return original.equals.call(this, asBuffer(plain(other)));
  },
});

/** Invalid bytes do not survive decoding and encoding. */
export function isUtf8(bytes: Uint8Array): boolean {
  return Buffer.from(host.decodeUtf8(bytes)).equals(bytes);
}

/** Returns the bytes of a string or of any typed array. */
export function bytesOf(data: string | ArrayBufferView, encoding?: BufferEncoding | null): Uint8Array {
  if (typeof data === 'string') return Buffer.from(data, encoding ?? 'utf8');
  return data instanceof Uint8Array ? data : new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
}
