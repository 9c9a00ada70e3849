import test from 'ava';
import { estimateCluster } from '#runtime/policy/balance/core/load/cluster-estimate.ts';
import { LoadView } from '#runtime/policy/balance/core/load/load-view.ts';
import { BALANCE } from '#runtime/policy/balance/core/settings.ts';
import { seededRandom } from '#runtime/common/base/seeded-random.ts';
import { ENTRY_FIELDS, FIELD, MAX_ENTRIES, messageBytes } from '#runtime/common/model/member/load-message.ts';

const known = () => true;

function entry(member: number, work: number, patch: Partial<Record<keyof typeof FIELD, number>> = {}): Int32Array {
  const list = new Int32Array(ENTRY_FIELDS);
  const values = { member, version: 1, ageMs: 0, work, speed: 10_000, cpus: 1, freeMB: 1000, flags: 0, ...patch };
  for (const [name, at] of Object.entries(FIELD)) list[at] = values[name as keyof typeof FIELD];
  return list;
}

function join(...entries: Int32Array[]): Int32Array {
  const list = new Int32Array(entries.length * ENTRY_FIELDS);
  for (const [i, item] of entries.entries()) list.set(item, i * ENTRY_FIELDS);
  return list;
}

const viewOf = (seed = 1) => new LoadView(0, BALANCE, seededRandom(seed));
const workOf = (view: LoadView, member: number) => view.sample.get(view.sample.slotOf(member), FIELD.work);

test('newer entries replace older ones, and a forwarded entry never replaces a newer one', (t) => {
  const view = viewOf();
  view.merge(join(entry(1, 0), entry(5, 100, { version: 3 })), 0, known);
  view.merge(join(entry(1, 0), entry(5, 900, { version: 2 })), 10, known);
  t.is(workOf(view, 5), 100);
  view.merge(join(entry(1, 0), entry(5, 300, { version: 4 })), 20, known);
  t.is(workOf(view, 5), 300);
  view.merge(entry(5, 400, { version: 4 }), 30, known);
  t.is(workOf(view, 5), 400, 'the owner may replace an entry with the same version');
});

test('entries keep aging when they are forwarded, and old entries expire', (t) => {
  const view = viewOf();
  view.merge(join(entry(1, 0), entry(5, 100, { ageMs: BALANCE.maxAgeMs - 100 })), 0, known);
  const slot = view.sample.slotOf(5);
  t.is(view.sample.memberAt(slot, 0, BALANCE.maxAgeMs), 5);
  t.is(view.sample.memberAt(slot, 200, BALANCE.maxAgeMs), undefined);
  const gossip = view.gossipEntries(entry(0, 0), 50);
  const at = gossip.findIndex((value, i) => i % ENTRY_FIELDS === FIELD.member && value === 5);
  t.is(gossip[at + FIELD.ageMs], BALANCE.maxAgeMs - 50);
});

test('the view of ten thousand members is a bounded sample that includes the most crowded one', (t) => {
  const view = viewOf();
  for (let member = 1; member <= 10_000; member++)
    view.merge(entry(member, member === 777 ? 4_000_000 : 100), member / 10, known);
  t.is(view.sample.size, 128);
  t.true(view.crowded.slotOf(777) >= 0);
  const gossip = view.gossipEntries(entry(0, 0), 1000);
  t.true(gossip.length / ENTRY_FIELDS <= BALANCE.entriesPerMessage);
  t.true(messageBytes({ kind: 'push', entries: gossip }) <= 1000, 'two messages a second fit in 2 kB/s');
  t.is(gossip[ENTRY_FIELDS + FIELD.member] === 777 || gossip.includes(777), true);
  t.true(BALANCE.entriesPerMessage <= MAX_ENTRIES);
});

test('a pull omits the entries of the push unless it has newer versions', (t) => {
  const view = viewOf();
  view.merge(join(entry(1, 0), entry(5, 100, { version: 3 }), entry(6, 100, { version: 3 })), 0, known);
  const answer = view.gossipEntries(
    entry(0, 0),
    10,
    join(entry(9, 0), entry(5, 0, { version: 3 }), entry(6, 0, { version: 2 })),
  );
  const members = [...answer].filter((_, i) => i % ENTRY_FIELDS === FIELD.member);
  t.is(members.length, 3);
  t.deepEqual(new Set(members), new Set([0, 1, 6]));
});

test('the mean load is estimated from the sample, with a crowded member counted once', (t) => {
  const view = viewOf();
  view.merge(entry(777, 400_000), 0, known);
  for (let member = 1; member <= 1000; member++) if (member !== 777) view.merge(entry(member, 100), 0, known);
  const { mean, excess } = estimateCluster(view, { work: 100, cpus: 1, speed: 10_000 }, 1000, 0, BALANCE.maxAgeMs);
  t.true(Math.abs(mean - 499.9) < 5, `${mean}`);
  t.true(Math.abs(excess - 399_500) < 100, `${excess}`);
});

test('overloaded members in the sample do not raise the level that targets are filled to', (t) => {
  const view = viewOf();
  for (let member = 1; member <= 40; member++) view.merge(entry(member, member % 2 === 0 ? 3000 : 100), 0, known);
  const among = (members: number) =>
    estimateCluster(view, { work: 100, cpus: 1, speed: 10_000 }, members, 0, BALANCE.maxAgeMs);
  const [large, small] = [among(3200), among(30)];
  t.true(large.mean > 1000 && large.minMean < 150, JSON.stringify(large));
  t.is(small.minMean, small.mean, 'both are equal if all members are known');
});

test('dead and unknown members are not stored', (t) => {
  const view = viewOf();
  view.merge(join(entry(1, 0), entry(5, 0)), 0, (member) => member !== 5);
  t.is(view.sample.slotOf(5), -1);
  view.forget(1);
  t.is(view.sample.slotOf(1), -1);
});

test('idle members that take no part in balancing do not lower the mean load', (t) => {
  const view = viewOf();
  view.merge(join(entry(1, 200), entry(2, 0), entry(3, 0)), 0, known);
  const own = { work: 200, cpus: 1, speed: 10_000 };
  t.like(estimateCluster(view, own, 4, 0, BALANCE.maxAgeMs), { mean: 100, members: 4 });
  t.like(estimateCluster(view, own, 4, 0, BALANCE.maxAgeMs, new Set([2, 3])), { mean: 200, members: 2 });
});
