// Encrypts a file under the cluster key, so that an image can carry a secret that only members can read.
import { randomBytes } from 'node:crypto';
import { xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import { PlumpError } from '../base/errors.ts';
import { deriveKey } from '../model/derive-key.ts';

/** The first word of a sealed file. The second is a nonce and the XChaCha20-Poly1305 ciphertext, in base64. */
const FORMAT = 'plumpos-sealed-1';
const NONCE_BYTES = 24;
const MAX_INPUT_BYTES = 2 ** 20;

export function sealText(secret: Uint8Array, plain: Uint8Array): string {
  const nonce = randomBytes(NONCE_BYTES);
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

/** Seals or unseals standard input to standard output. It writes nothing if that fails. */
export async function filterSealed(action: 'seal' | 'unseal', secret: Uint8Array): Promise<void> {
  // Base64 makes the sealed form a third larger.
  const limit = action === 'seal' ? MAX_INPUT_BYTES : 2 * MAX_INPUT_BYTES;
  let input = Buffer.alloc(0);
  for await (const chunk of process.stdin) {
    input = Buffer.concat([input, chunk as Buffer]);
    if (input.length > limit) throw new PlumpError('PLUMP_INPUT', 'a sealed file may have at most 1 MiB');
  }
  if (input.length === 0) throw new PlumpError('PLUMP_INPUT', `key ${action} got no standard input`);
  process.stdout.write(action === 'seal' ? sealText(secret, input) : unsealText(secret, input.toString()));
}
