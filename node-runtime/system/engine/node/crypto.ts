// node:crypto: SHA-256 and X25519 from the @noble packages, and random bytes from the kernel.
import { x25519 } from '@noble/curves/ed25519.js';
import { hkdf } from '@noble/hashes/hkdf.js';
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { EINTR } from '../constants.ts';
import { codedError, systemError, unsupported } from '../errors.ts';
import { errno, libc } from '../host.ts';
import { bytesOf } from './buffer.ts';

type Data = string | ArrayBufferView;

function hashNamed(algorithm: string): typeof sha256 {
  if (algorithm !== 'sha256') throw unsupported(`the hash ${algorithm}`);
  return sha256;
}

function digester(state: { update(bytes: Uint8Array): unknown; digest(): Uint8Array }) {
  return {
    update(data: Data, encoding?: BufferEncoding) {
      state.update(bytesOf(data, encoding));
      return this;
    },
    digest(encoding?: BufferEncoding | 'buffer') {
      const bytes = Buffer.from(state.digest());
      return encoding === undefined || encoding === 'buffer' ? bytes : bytes.toString(encoding);
    },
  };
}

export function createHash(algorithm: string) {
  return digester(hashNamed(algorithm).create());
}

export function createHmac(algorithm: string, key: Data) {
  return digester(hmac.create(hashNamed(algorithm), bytesOf(key)));
}

export function hash(algorithm: string, data: Data, encoding: BufferEncoding | 'buffer' = 'hex'): string | Buffer {
  return createHash(algorithm).update(data).digest(encoding);
}

export function hkdfSync(algorithm: string, key: Data, salt: Data, info: Data, length: number): ArrayBuffer {
  return Uint8Array.from(hkdf(hashNamed(algorithm), bytesOf(key), bytesOf(salt), bytesOf(info), length)).buffer;
}

export function randomBytes(length: number): Buffer {
  const bytes = Buffer.alloc(length);
  for (let offset = 0; offset < length; ) {
    const count = libc.getrandom(bytes.subarray(offset), length - offset, 0);
    if (count < 0 && errno[0] !== EINTR) throw systemError('getrandom');
    offset += Math.max(count, 0);
  }
  return bytes;
}

/** A UUID of version 4 (RFC 9562). */
export function randomUUID(): string {
  const bytes = randomBytes(16);
  bytes.writeUInt8(0x40 | (bytes.readUInt8(6) & 0x0f), 6);
  bytes.writeUInt8(0x80 | (bytes.readUInt8(8) & 0x3f), 8);
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

export function timingSafeEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length)
    throw codedError('ERR_CRYPTO_TIMING_SAFE_EQUAL_LENGTH', 'Input buffers must have the same byte length');
  return a.reduce((difference, byte, index) => difference | (byte ^ (b[index] as number)), 0) === 0;
}

/** The DER header of an X25519 private key (PKCS #8). */
const PKCS8_X25519 = '302e020100300506032b656e04220420';
const KEY_BYTES = 32;

interface PrivateKey {
  readonly bytes: Buffer;
  export(): { readonly d: string };
}

/** Keys are X25519 only. They are imported from PKCS #8 in DER and exported as JWK. */
function privateKey(bytes: Buffer): PrivateKey {
  return { bytes, export: () => ({ d: bytes.toString('base64url') }) };
}

export function generateKeyPairSync(type: string): { readonly privateKey: PrivateKey } {
  if (type !== 'x25519') throw unsupported(`the key type ${type}`);
  return { privateKey: privateKey(randomBytes(KEY_BYTES)) };
}

export function createPrivateKey({ key }: { readonly key: Buffer }): PrivateKey {
  if (key.subarray(0, -KEY_BYTES).toString('hex') !== PKCS8_X25519)
    throw codedError('ERR_OSSL_UNSUPPORTED', 'the key is not an X25519 key in PKCS #8');
  return privateKey(key.subarray(-KEY_BYTES));
}

/** Multiplies the base point directly. `getPublicKey` would first build a table that pays off only for many keys. */
export function createPublicKey({ bytes }: PrivateKey): { export(): { readonly x: string } } {
  return { export: () => ({ x: Buffer.from(x25519.scalarMult(bytes, x25519.GuBytes)).toString('base64url') }) };
}
