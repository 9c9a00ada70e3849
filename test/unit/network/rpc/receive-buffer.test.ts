// Tests the buffer through which a job's memory arrives.
import test from 'ava';
import { seededRandom } from '#runtime/common/base/seeded-random.ts';
import { ReceiveBuffer } from '#runtime/network/rpc/receive-buffer.ts';

test('bytes come out in order, and a taken view stays intact while more arrive', (t) => {
  const random = seededRandom(1);
  const upTo = (max: number) => Math.floor(random() * max);
  const stream = Buffer.from(Array.from({ length: 500_000 }, () => upTo(256)));
  const buffer = new ReceiveBuffer();
  const taken: Buffer[] = [];
  for (let pushed = 0; pushed < stream.length || buffer.length > 0; ) {
    buffer.recycle();
    const view = buffer.take(Math.min(buffer.length, upTo(9000)));
    for (let chunks = upTo(4); chunks > 0; chunks--) buffer.push(stream.subarray(pushed, (pushed += upTo(5000))));
    taken.push(Buffer.from(view));
  }
  t.true(Buffer.concat(taken).equals(stream));
});
