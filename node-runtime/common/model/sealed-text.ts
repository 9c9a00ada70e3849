// Encrypts a file under the cluster key, so that an image can carry a secret that only members can read.
import { randomBytes } from 'node:crypto';
import { xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import { PlumpError } from '../base/errors.ts';
import { deriveKey } from './derive-key.ts';

/** The first word of a sealed file. The second is a nonce and the XChaCha20-Poly1305 ciphertext, in base64. */
const FORMAT = 'plumpos-sealed-1';
export const NONCE_BYTES = 24;

/** @param nonce must differ for each text */
export function sealText(secret: Uint8Array, plain: Uint8Array, nonce: Uint8Array = randomBytes(NONCE_BYTES)): string {
  const sealed = xchacha20poly1305(deriveKey(secret, FORMAT), nonce).encrypt(plain);
  return `${FORMAT} ${Buffer.concat([nonce, sealed]).toString('base64')}\n`;
}

/** @throws PlumpError PLUMP_INPUT if the text is not sealed, or PLUMP_KEY if this key does not open it */
export function unsealText(secret: Uint8Array, text: string): Uint8Array {
  const [format, ...rest] = text.trim().split(/\s+/);
  if (format !== FORMAT) throw new PlumpError('PLUMP_INPUT', "the input is not the output of 'plumpos key seal'");
  const bytes = Buffer.from(rest.join(''), 'base64');
  try {
    return xchacha20poly1305(deriveKey(secret, FORMAT), bytes.subarray(0, NONCE_BYTES)).decrypt(
      bytes.subarray(NONCE_BYTES),
    );
  } catch (cause) {
    throw new PlumpError('PLUMP_KEY', "the input is damaged, or was sealed with another cluster's key", { cause });
  }
}
