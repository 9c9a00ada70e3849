// Tests the conversion of a job from and to its entry in the journal.
import { readFileSync } from 'node:fs';
import test from 'ava';
import { PIN_KINDS } from '#runtime/common/model/obstacles/job-kinds.ts';
import { obstacle, rowOf, textsOf } from '#runtime/common/model/obstacles/obstacle.ts';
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

test('each reason to stay at home has a remedy, and keeps its kind in the journal', (t) => {
  const values = { path: '/data/a (1)\nb', cause: 'it is odd', fd: 5, count: 300, max: 200 };
  const pins = Object.keys(PIN_KINDS).map((kind) => obstacle(kind, values));
  const job = jobFromStored({ ...JSON.parse(readFileSync(ENTRY, 'utf8')).job, pinned: textsOf(pins) });
  t.deepEqual(job.pinned, pins);
  for (const pin of pins) t.truthy(rowOf(pin).remedy, pin.kind);
});
