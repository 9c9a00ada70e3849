// The datagrams of direct calls. Their format is the same in every protocol from 13 on, and must never change: see
// "Direct calls" in docs/internals/network.md. Unknown fields are ignored.
import { randomBytes } from 'node:crypto';
import { xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import { boolean, either, having, optional, text } from '../../../common/base/decoder.ts';

/** The caller repeats a request with the same `call` until it has a value or an error. */
export interface DirectRequest {
  readonly call: string;
  readonly name: string;
  readonly args: unknown;
  readonly cookie?: string | undefined;
}

/** A reply has a cookie with which to repeat the request, or says that the call has not ended, or has its result. */
export interface DirectReply {
  readonly reply: string;
  readonly cookie?: string;
  readonly pending?: boolean;
  readonly value?: unknown;
  readonly error?: string;
}

export type DirectMessage = DirectRequest | DirectReply;

const MAGIC = 'PLUMPOS1';
const BODY_OFFSET = MAGIC.length + 24;
const MAX_BYTES = 16_384;
const token = text({ max: 64 });

const decodeMessage = either(
  having<DirectRequest>({ call: token, name: token, cookie: optional(token) }),
  having<DirectReply>({ reply: token, cookie: optional(token), pending: optional(boolean), error: optional(text()) }),
);

/** A reply may name the commands of jobs, so datagrams are encrypted as well as signed. */
export function sealDatagram(key: Uint8Array, message: DirectMessage): Buffer {
  const nonce = randomBytes(BODY_OFFSET - MAGIC.length);
  const body = xchacha20poly1305(key, nonce).encrypt(Buffer.from(JSON.stringify(message)));
  return Buffer.concat([Buffer.from(MAGIC), nonce, body]);
}

/** Returns the nonce, which identifies a datagram, or undefined if these bytes are none. This test is cheap. */
export function nonceOf(bytes: Buffer): string | undefined {
  const hasForm = bytes.length > BODY_OFFSET && bytes.length <= MAX_BYTES;
  return hasForm && bytes.toString('latin1', 0, MAGIC.length) === MAGIC
    ? bytes.toString('hex', MAGIC.length, BODY_OFFSET)
    : undefined;
}

/** Returns undefined if the datagram has another key, has been changed or cannot be decoded. */
export function openDatagram(key: Uint8Array, bytes: Buffer): DirectMessage | undefined {
  try {
    const cipher = xchacha20poly1305(key, bytes.subarray(MAGIC.length, BODY_OFFSET));
    return decodeMessage(JSON.parse(Buffer.from(cipher.decrypt(bytes.subarray(BODY_OFFSET))).toString()), 'datagram');
  } catch {
    return undefined;
  }
}
