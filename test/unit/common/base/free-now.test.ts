import test from 'ava';
import { freeNow } from '#runtime/common/base/free-now.ts';

test('a large buffer is freed, and pooled buffers are left intact', (t) => {
  const [large, small, neighbour] = [Buffer.alloc(1_000_000), Buffer.from('small'), Buffer.from('neighbour')];
  freeNow(large);
  freeNow(small);
  t.is(large.length, 0);
  t.is(neighbour.toString(), 'neighbour');
});
