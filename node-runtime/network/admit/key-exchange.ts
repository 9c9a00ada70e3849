// Agrees on a key with a waiting node: by SPAKE2+ with its short code, or by ECDH with the key of its boot server.
import { createHash, createHmac, hkdfSync, randomBytes, timingSafeEqual } from 'node:crypto';
import { type Crypto, Spake2p } from '@matter/general';
import { p256 } from '@noble/curves/nist.js';

const { Point } = p256;
const GENERATOR = Point.BASE.toBytes(false);
const CONTEXT = 'plumpos admit v1';

const bytesOf = (hex: string) => Buffer.from(hex, 'hex');
const hexOf = (bytes: unknown) => Buffer.from(bytes as Uint8Array).toString('hex');
const hkdf = (secret: Uint8Array, salt: Uint8Array, info: Uint8Array, length: number) =>
  new Uint8Array(hkdfSync('sha256', secret, salt, info, length));

function randomScalar(): bigint {
  // The 128 surplus bits make the bias of the remainder negligible.
  return (BigInt(`0x${hexOf(randomBytes(48))}`) % (Point.Fn.ORDER - 1n)) + 1n;
}

/** Decoding the point checks that it is on the curve. It also avoids the generator's table, which is slow to compute. */
function multiply(point: Uint8Array, scalar: bigint): Uint8Array {
  return Point.fromBytes(point).multiply(scalar).toBytes(false);
}

/** The primitives that matter.js's SPAKE2+ uses. Its own provider needs Web Crypto, which QuickJS lacks. */
const primitives = {
  ecMultiply: (point: Uint8Array, scalar: Uint8Array) => multiply(point, BigInt(`0x${hexOf(scalar)}`)),
  ecAdd: (a: Uint8Array, b: Uint8Array) => Point.fromBytes(a).add(Point.fromBytes(b)).toBytes(false),
  ecNegate: (point: Uint8Array) => Point.fromBytes(point).negate().toBytes(false),
  randomBigInt: randomScalar,
  computeHash: (data: Uint8Array) => createHash('sha256').update(data).digest(),
  signHmac: (key: Uint8Array, data: Uint8Array) => createHmac('sha256', key).update(data).digest(),
  createHkdfKey: hkdf,
  // Stretching protects a stored verifier. A code exists only in its node's RAM, so one derivation is enough.
  createPbkdf2Key: (pin: Uint8Array, salt: Uint8Array, _iterations: number, length: number) =>
    hkdf(pin, salt, Buffer.from(CONTEXT), length),
} as unknown as Crypto;

const saltOf = (id: string) => ({ iterations: 1, salt: bytesOf(id) });
const contextOf = (id: string) => Buffer.from(`${CONTEXT} ${id}`);

/** The node's answer to one attempt. Points and proofs are hexadecimal. */
export interface Challenge {
  readonly y: string;
  readonly proof: string;
}

/** The side of `plumpos admit`. `finish` returns the key, or undefined if the node has another code. */
export async function startAttempt(
  id: string,
  pin: number,
): Promise<{ readonly x: string; finish(challenge: Challenge): Promise<Uint8Array | undefined> }> {
  const { w0, w1 } = await Spake2p.computeW0W1(primitives, saltOf(id), pin);
  const spake = Spake2p.create(primitives, contextOf(id), w0);
  const x = spake.computeX();
  return {
    x: hexOf(x),
    async finish({ y, proof }) {
      const keys = await spake.computeSecretAndVerifiersFromY(w1, x, bytesOf(y)).catch(() => undefined);
      return keys && timingSafeEqual(keys.hBX as Uint8Array, bytesOf(proof)) ? keys.Ke : undefined;
    },
  };
}

/** The node's side. The other side gets the same key only if it knows the code. @throws if `x` is not on the curve */
export async function answerAttempt(id: string, pin: number, x: string): Promise<Challenge & { key: Uint8Array }> {
  const { w0, L } = await Spake2p.computeW0L(primitives, saltOf(id), pin);
  const spake = Spake2p.create(primitives, contextOf(id), w0);
  const y = spake.computeY();
  const { Ke, hBX } = await spake.computeSecretAndVerifiersFromX(L, bytesOf(x), y);
  return { y: hexOf(y), proof: hexOf(hBX), key: Ke };
}

/** A key pair of P-256, in hexadecimal. */
export interface KeyPair {
  readonly secret: string;
  readonly public: string;
}

export function newKeyPair(): KeyPair {
  const scalar = randomScalar();
  return { secret: scalar.toString(16), public: hexOf(multiply(GENERATOR, scalar)) };
}

/** The key that a node shares with its boot server. @throws if the other key is not on the curve */
export function sharedKey(own: KeyPair, other: string): Uint8Array {
  return multiply(bytesOf(other), BigInt(`0x${own.secret}`));
}
