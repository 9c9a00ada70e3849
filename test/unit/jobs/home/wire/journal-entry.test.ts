// Tests the conversion of a job from and to its entry in the journal.
import { readFileSync } from 'node:fs';
import test from 'ava';
import { jobFromStored, storedJob } from '#runtime/jobs/home/wire/journal-entry.ts';

const ENTRY = new URL('../../../../fixtures/head-1f9c6b28/journal/running.json', import.meta.url);
const RELEASED_PINS = {
  locked: 'locked (--nomig, plumpos lock)',
  root: "root's programs stay at home",
  'host-network': '--net host: it uses the network of home itself',
  'outer-job': 'it has started jobs of its own, whose deputies run inside it',
  'needs-home': 'it uses /run: it is private',
};

test('the pins that a release has stored keep their meaning, and are stored as before', (t) => {
  const pinned = Object.values(RELEASED_PINS);
  const job = jobFromStored({ ...JSON.parse(readFileSync(ENTRY, 'utf8')).job, pinned });
  t.deepEqual(Object.fromEntries(job.pinned.map(({ kind, text }) => [kind, text])), RELEASED_PINS);
  t.deepEqual(storedJob(job).pinned, pinned);
});
