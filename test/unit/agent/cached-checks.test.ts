// Tests the cache of the checks that run other programs.
import test from 'ava';
import { CachedChecks } from '#runtime/agent/cached-checks.ts';
import type { Check } from '#runtime/model/status.ts';
import { VirtualClock } from '../../helpers/virtual-clock.ts';

test('a failed check is reused for a moment, and clears once the problem is fixed', async (t) => {
  const clock = new VirtualClock();
  const closed: Check[] = [{ name: 'firewall', ok: false, text: 'closed' }];
  let found = closed;
  const cached = new CachedChecks(clock, async () => found);
  await cached.look();
  found = [];
  await cached.look();
  t.deepEqual(cached.checks(), closed);
  clock.pass(3000);
  await cached.look();
  t.deepEqual(cached.checks(), []);
});

test('a slow check does not block the status', async (t) => {
  const clock = new VirtualClock();
  const cached = new CachedChecks(clock, () => new Promise(() => {}));
  const looked = cached.look();
  clock.pass(1000);
  await looked;
  t.deepEqual(cached.checks(), []);
});
