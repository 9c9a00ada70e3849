// No job gets a search for links that began more than a second before its request.
import test from 'ava';
import { RecentResults } from '#runtime/jobs/home-services/recent-results.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

function searches() {
  const clock = new VirtualClock();
  const results = new RecentResults(clock);
  const begun = [];
  const ask = () =>
    results.get('alice', () => {
      begun.push(Promise.withResolvers());
      return begun.at(-1).promise;
    });
  return { clock, begun, ask };
}

test('a result serves for a second after its search has begun', async (t) => {
  const { clock, begun, ask } = searches();
  const first = ask();
  begun[0].resolve('old');
  await clock.passGently(999);
  t.deepEqual([await first, await ask()], ['old', 'old']);
  await clock.passGently(1);
  const later = ask();
  begun[1].resolve('new');
  t.is(await later, 'new');
});

for (const outcome of ['resolve', 'reject'])
  test(`late callers share one new search after a slow one ${outcome}s`, async (t) => {
    const { clock, begun, ask } = searches();
    const first = ask().catch(() => 'failed');
    await clock.passGently(5000);
    const late = [ask(), ask()];
    t.is(begun.length, 1);
    begun[0][outcome]('old');
    await clock.passGently(0);
    t.is(begun.length, 2);
    begun[1].resolve('new');
    t.deepEqual(await Promise.all([first, ...late]), [outcome === 'resolve' ? 'old' : 'failed', 'new', 'new']);
  });

test('late callers share the new search even if it is slow to begin', async (t) => {
  const clock = new VirtualClock();
  const results = new RecentResults(clock);
  const slow = Promise.withResolvers();
  void results.get('alice', () => slow.promise);
  await clock.passGently(5000);
  let count = 0;
  const search = async () => {
    clock.stall(1100);
    count++;
    await new Promise((resolve) => setImmediate(resolve));
    return 'new';
  };
  const late = [results.get('alice', search), results.get('alice', search)];
  slow.resolve('old');
  t.deepEqual([await Promise.all(late), count], [['new', 'new'], 1]);
});
