// Derives one key per purpose from the cluster secret.
import { hkdfSync } from 'node:crypto';

/** Each purpose has its own key, and no key reveals anything about another. */
export type KeyPurpose =
  'plumpos ssdp v1' | 'plumpos direct v1' | 'plumpos wireguard psk v1' | 'plumpos prefix v1' | 'plumpos-sealed-1';

/** The 32-byte key for one purpose (HKDF-SHA-256, empty salt, the purpose as info). */
export function deriveKey(secret: Uint8Array, purpose: KeyPurpose): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, '', purpose, 32));
}
