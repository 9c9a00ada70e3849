import test from 'ava';
import {
  ENTRY_FIELDS,
  FIELD,
  type LoadMessage,
  messageBytes,
  OFFER,
} from '#runtime/common/model/member/load-message.ts';
import { decodeLoad, encodeLoad, type HandleBook } from '#runtime/policy/balance/wire/datagram.ts';

const book: HandleBook = {
  idOf: (member) => BigInt(member) + 0xfeed_0000_0000_0000n,
  handleOf: (id) => (id >= 0xfeed_0000_0000_0000n ? Number(id - 0xfeed_0000_0000_0000n) : undefined),
};
const entries = Int32Array.from(
  [
    [3, 77, 0, 400, 10_000, 2, 512, 0, 0, 0, 0, 0],
    [9, 80, 1250, 12_345_678, 65_535, 64, 0, 7, 40, 24, 170, 90],
  ].flat(),
);
const own = entries.subarray(0, ENTRY_FIELDS);
const MESSAGES: readonly LoadMessage[] = [
  { kind: 'push', entries },
  { kind: 'pull', entries },
  { kind: 'ask', seq: 5, reason: 'memory', jobs: 7, weight: 150, memoryMB: 300, mean: 420, entries: own },
  { kind: 'queue', seq: 6, jobs: 2, weight: 200, memoryMB: 16, isReserved: true, upTo: 4, holds: false, entries: own },
  { kind: 'grant', seq: OFFER + 9, jobs: 3, promised: 700, entries: own },
  { kind: 'release', seq: 5, jobs: 1, entries: own },
];

for (const message of MESSAGES)
  test(`a message of kind ${message.kind} survives encoding, and has the size that the budget assumes`, (t) => {
    const bytes = encodeLoad(message, book);
    t.deepEqual(decodeLoad(bytes, 3, book), message);
    t.is(bytes.length + 48, messageBytes(message));
  });

test('a datagram whose first entry belongs to another member is rejected', (t) => {
  const error = t.throws(() => decodeLoad(encodeLoad({ kind: 'push', entries }, book), 9, book));
  t.regex(error?.message ?? '', /first entry: it does not belong to the sender/);
});

test('entries of unknown members are dropped, and the others are decoded', (t) => {
  const strangers: HandleBook = {
    ...book,
    handleOf: (id) => (book.handleOf(id) === 9 ? undefined : book.handleOf(id)),
  };
  const { entries: read } = decodeLoad(encodeLoad({ kind: 'push', entries }, book), 3, strangers);
  t.deepEqual(read, own);
});

test('the error for an invalid datagram names the field', (t) => {
  const good = encodeLoad(MESSAGES[2] as LoadMessage, book);
  const change = (at: number, value: number) => {
    const bytes = Buffer.from(good);
    bytes[at] = value;
    return () => decodeLoad(bytes, 3, book);
  };
  t.throws(change(0, 0), { message: /magic/ });
  t.throws(change(1, 99), { message: /protocol/ });
  t.throws(change(2, 6), { message: /kind/ });
  t.throws(change(3, 2), { message: /length/ });
  t.throws(change(8, 9), { message: /reason/ });
  t.throws(change(10, 0), { message: /zero jobs/ });
  t.throws(change(good.length - 1, 8), { message: /flags/ });
  t.throws(() => decodeLoad(Buffer.concat([good, Buffer.alloc(1)]), 3, book), { message: /length/ });
  const tooManyCores = encodeLoad({ kind: 'push', entries: entries.with(ENTRY_FIELDS + FIELD.cores, 65) }, book);
  t.throws(() => decodeLoad(tooManyCores, 3, book), { message: /core layout/ });
  t.throws(() => decodeLoad(Buffer.alloc(0), 3, book), { message: /magic/ });
});
