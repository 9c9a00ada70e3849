// Tests the signing, verification and decoding of SSDP messages.
import test from 'ava';
import { deriveKey } from '#runtime/common/model/derive-key.ts';
import { PROTOCOL } from '#runtime/common/model/member/member.ts';
import { SERVICE } from '#runtime/network/discovery/wire/announcement.ts';
import { decodeAnnouncement } from '#runtime/network/discovery/wire/decode.ts';
import { RateLimiter } from '#runtime/network/discovery/wire/rate-limiter.ts';
import { ReplayTable } from '#runtime/network/discovery/wire/replay-table.ts';
import { isSignedWith, looksSigned } from '#runtime/network/discovery/wire/signature.ts';
import { noCounts, type Verifier, verify } from '#runtime/network/discovery/wire/verifier.ts';
import { announcementLines, SOME_KEY, signedMessage } from '../../../../helpers/network/ssdp-message.ts';

const key = deriveKey(Buffer.alloc(32, 1), 'plumpos ssdp v1');
const otherKey = deriveKey(Buffer.alloc(32, 2), 'plumpos ssdp v1');
const neighbour = { address: '10.0.0.5', port: 1900 };

function listener(ownBootId = 'OWNOWNOWNOW') {
  const verifier: Verifier = { key, ownBootId, replays: new ReplayTable(), now: () => 0 };
  const counts = noCounts();
  const limiter = new RateLimiter();
  return { counts, hear: (message: Buffer, from = neighbour) => verify(message, from, verifier, limiter, counts) };
}

test('a signed announcement is decoded with all its fields', (t) => {
  const { hear, counts } = listener();
  t.deepEqual(hear(signedMessage(key)), {
    kind: 'alive',
    via: 'multicast',
    protocol: PROTOCOL,
    publicKey: SOME_KEY,
    port: 7904,
    endpoints: [
      { address: '10.0.0.5', prefix: 24, port: 7904 },
      { address: '10.1.0.7', prefix: 16, port: 7904 },
    ],
    name: 'n1.example',
    image: '0123456789abcdef',
    bootId: 'AAAAAAAAAAA',
    seq: 1,
  });
  t.is(counts.accepted, 1);
});

test('searches, responses and byebyes are distinguished', (t) => {
  const bye = announcementLines({ NTS: 'ssdp:byebye', LOCATION: undefined, 'CACHE-CONTROL': undefined });
  t.is(decodeAnnouncement(signedMessage(key, bye)).kind, 'bye');
  const search = { NT: undefined, NTS: undefined, USN: undefined, ST: SERVICE, MAN: '"ssdp:discover"', MX: '3' };
  t.is(decodeAnnouncement(signedMessage(key, announcementLines(search), 'M-SEARCH * HTTP/1.1')).kind, 'search');
  const answer = { NT: undefined, NTS: undefined, ST: SERVICE, EXT: '', DATE: 'Tue, 24 Nov 2026 14:00:00 GMT' };
  t.is(decodeAnnouncement(signedMessage(key, announcementLines(answer), 'HTTP/1.1 200 OK')).kind, 'response');
});

test('verification fails for any changed byte and for another key', (t) => {
  const message = signedMessage(key);
  t.true(isSignedWith(message, key));
  t.false(isSignedWith(message, otherKey));
  for (let at = 0; at < message.length; at++) {
    const changed = Buffer.from(message);
    changed[at] = (changed[at] ?? 0) ^ 1;
    t.false(isSignedWith(changed, key), `byte ${at}`);
  }
  t.false(looksSigned(Buffer.from('NOTIFY * HTTP/1.1\r\n\r\n')));
  t.false(looksSigned(Buffer.alloc(0)));
});

test('replayed, reordered and own messages are dropped', (t) => {
  const { hear, counts } = listener('OWNOWNOWNOW');
  const numbered = (seq: string) => signedMessage(key, announcementLines({ 'X-PLUMP-SEQ': seq }));
  t.truthy(hear(numbered('AAAAAAAAAAA.5')));
  t.falsy(hear(numbered('AAAAAAAAAAA.5')));
  t.falsy(hear(numbered('AAAAAAAAAAA.4')));
  t.truthy(hear(numbered('AAAAAAAAAAA.6')));
  t.truthy(hear(numbered('BBBBBBBBBBB.1')));
  t.falsy(hear(numbered('OWNOWNOWNOW.1')));
  t.deepEqual([counts.accepted, counts.repeated, counts.own], [3, 2, 1]);
});

test('the replay table is bounded', (t) => {
  const table = new ReplayTable(100);
  for (let i = 0; i < 1000; i++) table.accept(`boot${i}`, 1);
  t.is(table.size, 100);
  t.false(table.accept('boot999', 1));
});

test('source port 0 and oversized, unsigned, foreign and malformed messages are dropped and counted', (t) => {
  const { hear, counts } = listener();
  t.falsy(hear(signedMessage(key), { address: '10.0.0.5', port: 0 }));
  t.falsy(hear(Buffer.concat([Buffer.alloc(1400, 65), signedMessage(key)])));
  t.falsy(hear(Buffer.from('M-SEARCH * HTTP/1.1\r\nMAN: "ssdp:discover"\r\nMX: 1\r\nST: ssdp:all\r\n\r\n')));
  t.falsy(hear(signedMessage(otherKey)));
  t.falsy(hear(signedMessage(key, announcementLines({ 'X-PLUMP-PORT': '0' }))));
  t.deepEqual(counts, { ...noCounts(), portZero: 1, tooLong: 1, unsigned: 1, otherKey: 1, malformed: 1 });
});

test('the rate limiter bounds a flood, and one sender cannot crowd out the others', (t) => {
  const limiter = new RateLimiter({ total: 100, perSender: 10 });
  let loud = 0;
  for (let i = 0; i < 10_000; i++) if (limiter.admit('10.0.0.66', i / 20)) loud++;
  t.is(loud, 10);
  t.true(limiter.admit('10.0.0.5', 500));
  let all = 0;
  for (let i = 0; i < 10_000; i++) if (limiter.admit(`10.0.${i >> 8}.${i & 255}`, 600)) all++;
  t.is(all, 100 - 11);
  t.true(limiter.admit('10.0.0.66', 1600));
});

const WRONG: Readonly<Record<string, Readonly<Record<string, string | undefined>>>> = {
  'another service': { NT: 'upnp:rootdevice' },
  'a key that is too short': { 'X-PLUMP-KEY': 'AAAA' },
  'a key that is not valid base64 for 32 bytes': { 'X-PLUMP-KEY': SOME_KEY.replace('8=', '9=') },
  'a port out of range': { 'X-PLUMP-PORT': '65536' },
  'no port': { 'X-PLUMP-PORT': undefined },
  'an address out of range': { 'X-PLUMP-LAN': '10.0.0.256/24' },
  'an address with leading zeros': { 'X-PLUMP-LAN': '010.0.0.1/24' },
  'a multicast address': { 'X-PLUMP-LAN': '239.1.1.1/24' },
  loopback: { 'X-PLUMP-LAN': '127.0.0.1/8' },
  'a prefix of 33': { 'X-PLUMP-LAN': '10.0.0.1/33' },
  'nine addresses': { 'X-PLUMP-LAN': Array.from({ length: 9 }, (_, i) => `10.0.0.${i}/8`).join(' ') },
  'a name with a space': { 'X-PLUMP-NAME': 'a b' },
  'an empty name': { 'X-PLUMP-NAME': '' },
  'a sequence number of 0': { 'X-PLUMP-SEQ': 'AAAAAAAAAAA.0' },
  'a sequence number beyond the safe integers': { 'X-PLUMP-SEQ': `AAAAAAAAAAA.${'9'.repeat(17)}` },
  'an unknown header': { 'X-PLUMP-ROOT': 'yes' },
  'a control character': { 'X-PLUMP-IMAGE': 'a\u0007' },
  'an unknown notification type': { NTS: 'ssdp:update' },
};
for (const [what, changes] of Object.entries(WRONG)) {
  test(`a signed announcement is rejected for ${what}`, (t) => {
    t.throws(() => decodeAnnouncement(signedMessage(key, announcementLines(changes))), { code: 'PLUMP_PROTOCOL' });
  });
}

test('a duplicate header is rejected', (t) => {
  const twice = [...announcementLines(), ['X-PLUMP-NAME', 'n2'] as const];
  t.throws(() => decodeAnnouncement(signedMessage(key, twice)), { message: /twice/ });
});

test('an announcement with a newer protocol and extra headers is still decoded', (t) => {
  const later = announcementLines({ 'X-PLUMP-PROTOCOL': `${PROTOCOL + 1}`, 'X-PLUMP-COLOUR': 'blue' });
  t.is(decodeAnnouncement(signedMessage(key, later)).protocol, PROTOCOL + 1);
});
