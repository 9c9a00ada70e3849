// Tests the stop rule of the pre-copy with jobs that write at a steady rate.
import test from 'ava';
import { isRoundWorthwhile, type Round } from '#runtime/jobs/host/core/precopy-rule.ts';

const MB = 2 ** 20;

/** Returns the megabytes of each round and of the final dump. The rates are in MB/s. */
function transfers(megabytes: number, writes: number, network: number): number[] {
  const rounds: Round[] = [];
  let dirty = megabytes;
  while (isRoundWorthwhile(rounds, dirty * MB)) {
    rounds.push({ bytes: dirty * MB, ms: (1000 * dirty) / network });
    dirty = Math.min(megabytes, (dirty * writes) / network);
  }
  return [...rounds.map(({ bytes }) => bytes / MB), dirty].map(Math.round);
}

test('a small job gets no round', (t) => t.deepEqual(transfers(2, 0, 10), [2]));
test('an idle job gets one round', (t) => t.deepEqual(transfers(256, 0, 10), [256, 0]));
test('rounds continue until little is left', (t) => t.deepEqual(transfers(256, 2, 10), [256, 51, 10, 2]));
test('a fast network leaves more to the dump', (t) => t.deepEqual(transfers(1000, 50, 1000), [1000, 50]));
test('a job that outwrites the network is sent twice at most', (t) => t.deepEqual(transfers(256, 20, 10), [256, 256]));
test('there are at most eight rounds', (t) => t.is(transfers(4000, 7, 10).length, 9));
