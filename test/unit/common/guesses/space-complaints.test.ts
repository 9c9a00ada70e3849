// Tests which messages of a failed job count as a full disk.

import test from 'ava';
import { complainsAboutQuota, complainsAboutSpace } from '#runtime/common/guesses/space-complaints.ts';

test("a disk's quota counts as a lack of space, and a web service's does not", (t) => {
  for (const complains of [complainsAboutQuota, complainsAboutSpace]) {
    t.true(complains("cp: error writing 'out': Disk quota exceeded"));
    t.false(complains('HTTP 429: Quota exceeded for requests per day'));
  }
});
