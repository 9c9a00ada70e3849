// The derivation of overlay addresses and keys.
import { isIPv6 } from 'node:net';
import test from 'ava';
import { deriveKey } from '#runtime/common/model/derive-key.ts';
import { overlayAddress, overlayPrefix } from '#runtime/common/model/net/overlay-address.ts';
import { newKeys } from '#runtime/network/overlay/linux/wireguard-keys.ts';

test('the overlay prefix is a unique local prefix that depends only on the secret', (t) => {
  const secret = Buffer.alloc(32, 7);
  const prefix = overlayPrefix(secret);
  t.regex(prefix, /^fd[0-9a-f]{2}:[0-9a-f]{4}:[0-9a-f]{4}:0$/);
  t.is(overlayPrefix(secret), prefix);
  t.not(overlayPrefix(Buffer.alloc(32, 8)), prefix);
});

test('an overlay address is derived from the key and formatted as the kernel does', (t) => {
  const key = 'AbCdEfGhIjKlMnOpQrStUvWxYz0123456789+/AbCd8=';
  t.is(overlayAddress('fd00:0001:0002:0', key), overlayAddress('fd00:0001:0002:0', key));
  const seen = new Set<string>();
  for (let i = 0; i < 1000; i++) {
    const address = overlayAddress('fd01:0203:0405:0', newKeys().publicKey);
    t.true(isIPv6(address) && address.startsWith('fd01:203:405:') && !/:0[0-9a-f]/.test(address), address);
    seen.add(address);
  }
  t.is(seen.size, 1000);
});

test('each purpose has its own key, and the derivation is stable', (t) => {
  const secret = Buffer.alloc(32, 7);
  t.notDeepEqual(deriveKey(secret, 'plumpos ssdp v1'), deriveKey(secret, 'plumpos wireguard psk v1'));
  // The value is pinned because members of different versions must agree on it.
  t.is(
    deriveKey(secret, 'plumpos ssdp v1').toString('hex'),
    '9f5ae8856c9fb9f737f068709d6b9d2edada0939630e448f6f2e76059a7fcc1b',
  );
});
