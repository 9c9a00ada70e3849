// Creates and stores the WireGuard key pair, which is a member's identity for one boot.
import { createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { replaceFile } from '../../../system/linux/files/replace-file.ts';

/** A key pair in base64, as `wg` writes it. */
export interface WireGuardKeys {
  readonly privateKey: string;
  readonly publicKey: string;
}

/** The DER header of an X25519 private key (PKCS #8). The 32 bytes of the key follow it. */
const PKCS8_X25519 = Buffer.from('302e020100300506032b656e04220420', 'hex');

/** Generates a pair in Node.js, so that no key passes through another program's arguments or output. */
export function newKeys(): WireGuardKeys {
  const { d = '' } = generateKeyPairSync('x25519').privateKey.export({ format: 'jwk' });
  return keysOf(Buffer.from(d, 'base64url').toString('base64'));
}

/** Derives the pair from a private key. Throws if the key is not 32 bytes in base64. */
export function keysOf(privateKey: string): WireGuardKeys {
  const key = Buffer.concat([PKCS8_X25519, Buffer.from(privateKey, 'base64')]);
  const { x = '' } = createPublicKey(createPrivateKey({ key, format: 'der', type: 'pkcs8' })).export({ format: 'jwk' });
  return { privateKey, publicKey: Buffer.from(x, 'base64url').toString('base64') };
}

/**
 * Loads this boot's keys from `file`, or generates new ones and saves them there for root only. The file is on /run, so
 * a reboot creates a new identity, but an agent that restarts, even after SIGKILL, remains the same member.
 */
export function loadOrCreateKeys(file: string): WireGuardKeys {
  try {
    return keysOf(readFileSync(file, 'latin1').trim());
  } catch {
    // The file is missing or damaged. A new identity is always safe.
    const keys = newKeys();
    mkdirSync(path.dirname(file), { recursive: true });
    rmSync(`${file}.new`, { force: true });
    replaceFile(file, `${keys.privateKey}\n`, 0o600);
    return keys;
  }
}

/** Deletes this boot's keys. */
export function dropKeys(file: string): void {
  rmSync(file, { force: true });
}
