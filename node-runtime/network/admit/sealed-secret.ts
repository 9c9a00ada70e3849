// Encrypts the cluster secret for one node, under a key from key-exchange.ts.
import { hkdfSync, randomBytes } from 'node:crypto';
import { xchacha20poly1305 } from '@noble/ciphers/chacha.js';

const NONCE_BYTES = 24;

function derive(key: Uint8Array, id: string, purpose: string): Buffer {
  return Buffer.from(hkdfSync('sha256', key, Buffer.from(id, 'hex'), `plumpos admit ${purpose}`, 32));
}

/** Returns the nonce and the ciphertext in hexadecimal. `id` is that of the node. */
export function seal(key: Uint8Array, id: string, secret: Uint8Array): string {
  const nonce = randomBytes(NONCE_BYTES);
  return Buffer.concat([nonce, xchacha20poly1305(derive(key, id, 'seal'), nonce).encrypt(secret)]).toString('hex');
}

/** Returns undefined if the secret was sealed under another key or has been changed. */
export function unseal(key: Uint8Array, id: string, sealed: string): Uint8Array | undefined {
  const bytes = Buffer.from(sealed, 'hex');
  try {
    return xchacha20poly1305(derive(key, id, 'seal'), bytes.subarray(0, NONCE_BYTES)).decrypt(
      bytes.subarray(NONCE_BYTES),
    );
  } catch {
    return undefined;
  }
}

/** The value with which a node confirms that it has taken the secret. */
export function receipt(key: Uint8Array, id: string): string {
  return derive(key, id, 'receipt').toString('hex');
}
