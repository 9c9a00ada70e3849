// Fuzzes the SSDP verifier and decoder.
import test from 'ava';
import { PlumpError } from '#runtime/common/base/errors.ts';
import { deriveKey } from '#runtime/common/model/derive-key.ts';
import { MAX_ENDPOINTS, SERVICE } from '#runtime/network/discovery/wire/announcement.ts';
import { decodeAnnouncement } from '#runtime/network/discovery/wire/decode.ts';
import { RateLimiter } from '#runtime/network/discovery/wire/rate-limiter.ts';
import { ReplayTable } from '#runtime/network/discovery/wire/replay-table.ts';
import { isSignedWith, sign } from '#runtime/network/discovery/wire/signature.ts';
import { noCounts, verify } from '#runtime/network/discovery/wire/verifier.ts';
import { startFuzz } from '../helpers/common/fuzz.ts';
import { announcementLines, signedMessage } from '../helpers/network/ssdp-message.ts';

const INPUTS = 150_000;
const key = deriveKey(Buffer.alloc(32, 1), 'plumpos ssdp v1');
const seeds = [
  signedMessage(key),
  signedMessage(
    key,
    announcementLines({ NT: undefined, NTS: undefined, ST: SERVICE, MAN: '"ssdp:discover"', MX: '3' }),
    'M-SEARCH * HTTP/1.1',
  ),
  signedMessage(key, announcementLines({ NT: undefined, NTS: undefined, ST: SERVICE, EXT: '' }), 'HTTP/1.1 200 OK'),
];

test('garbage on port 1900 is never accepted and never causes a crash', (t) => {
  const fuzz = startFuzz();
  t.log(`PLUMPOS_SEED=${fuzz.seed}, ${INPUTS} inputs`);
  const counts = noCounts();
  const limiter = new RateLimiter({ total: INPUTS, perSender: INPUTS });
  const verifier = { key, ownBootId: 'OWNOWNOWNOW', replays: new ReplayTable(), now: () => 0 };
  for (let i = 0; i < INPUTS; i++) {
    const seed = seeds[i % seeds.length] as Buffer;
    const message = i % 3 === 0 ? fuzz.bytes(fuzz.below(1500)) : fuzz.mutate(seed);
    // A mutation may leave the message unchanged. Any real change must invalidate the signature.
    if (message.equals(seed)) continue;
    if (verify(message, { address: '10.0.0.5', port: fuzz.below(65536) }, verifier, limiter, counts) !== undefined)
      return t.fail(`accepted: ${message.toString('latin1')}`);
  }
  t.is(counts.accepted, 0);
  t.true(counts.unsigned > 0 && counts.otherKey > 0, JSON.stringify(counts));
});

test('a fuzzed message with a valid signature is either rejected or decoded to valid fields', (t) => {
  const fuzz = startFuzz();
  t.log(`PLUMPOS_SEED=${fuzz.seed}, ${INPUTS} inputs`);
  let decoded = 0;
  for (let i = 0; i < INPUTS; i++) {
    const unsigned = (seeds[i % seeds.length] as Buffer).subarray(0, -62);
    const message = sign(Buffer.concat([fuzz.mutate(unsigned), Buffer.from('\r\n\r\n')]), key);
    if (!isSignedWith(message, key)) return t.fail('a freshly signed message failed verification');
    try {
      const { port, endpoints, name, seq, publicKey, bootId } = decodeAnnouncement(message);
      decoded++;
      const sound =
        port > 0 &&
        port < 65536 &&
        endpoints.length <= MAX_ENDPOINTS &&
        endpoints.every(({ prefix }) => prefix > 0 && prefix <= 32) &&
        Number.isSafeInteger(seq) &&
        name.length > 0 &&
        Buffer.from(publicKey, 'base64').length === 32 &&
        bootId.length === 11;
      if (!sound) return t.fail(message.toString('latin1'));
    } catch (error) {
      if (!(error instanceof PlumpError)) return t.fail(`${error}: ${message.toString('latin1')}`);
    }
  }
  t.true(decoded > INPUTS / 100, `${decoded} decoded`);
});
