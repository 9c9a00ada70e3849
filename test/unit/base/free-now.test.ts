import test from 'ava';
import { freeNow } from '#runtime/base/free-now.ts';

test('bytes that are given back are gone, and their neighbours in a pool are not', (t) => {
  const [large, small, neighbour] = [Buffer.alloc(1_000_000), Buffer.from('small'), Buffer.from('neighbour')];
  freeNow(large);
  freeNow(small);
  t.is(large.length, 0);
  t.is(neighbour.toString(), 'neighbour');
});
