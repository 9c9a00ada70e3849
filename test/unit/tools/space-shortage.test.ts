// Work that has failed on a nearly full disk is tried again at growing intervals.
import os from 'node:os';
import test from 'ava';
import { SpaceShortage } from '#runtime/tools/client/store/space-shortage.ts';

test('without more space, a job gets trials after 30 s, 60 s and 120 s', (t) => {
  let now = 0;
  const shortage = new SpaceShortage({ now: () => now });
  const pauses = [1, 2, 3].map(() => {
    const failedAt = now;
    shortage.failedIn(os.tmpdir());
    while (shortage.reason() !== undefined) now += 1000;
    return (now - failedAt) / 1000;
  });
  t.deepEqual(pauses, [30, 60, 120]);
});
