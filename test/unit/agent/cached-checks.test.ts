// Tests the cache of the checks that run other programs.
import test from 'ava';
import { CachedChecks } from '#runtime/agent/cached-checks.ts';
import { sleep } from '#runtime/common/base/clock.ts';
import type { Check } from '#runtime/common/model/member/status.ts';
import { VirtualClock } from '../../helpers/common/virtual-clock.ts';

test('a failed check is reused for a moment, and clears once the problem is fixed', async (t) => {
  const clock = new VirtualClock();
  const closed: Check[] = [{ name: 'firewall', ok: false, text: 'closed' }];
  let found = closed;
  const cached = new CachedChecks(clock, [{ name: 'firewall', run: async () => found }]);
  await cached.look();
  found = [];
  await cached.look();
  t.deepEqual(cached.checks(), closed);
  clock.pass(3000);
  await cached.look();
  t.deepEqual(cached.checks(), []);
});

test('a slow check is awaited, and one that hangs neither blocks the status nor shows its last result', async (t) => {
  const clock = new VirtualClock();
  const closed: Check[] = [{ name: 'firewall', ok: false, text: 'closed' }];
  let delayMs = 3000;
  const cached = new CachedChecks(clock, [{ name: 'firewall', run: () => sleep(clock, delayMs).then(() => closed) }]);
  const look = async (passingMs: number) => {
    const checks = cached.look().then(() => cached.checks());
    await clock.passGently(passingMs);
    return await checks;
  };
  t.deepEqual(await look(3000), closed);
  clock.pass(60_000);
  delayMs = 3_600_000;
  t.deepEqual(await look(10_000), []);
});

test('checks that hang or throw are named with the reason, and hide no other check', async (t) => {
  const clock = new VirtualClock();
  const battery: Check[] = [{ name: 'power', ok: false, text: 'on battery' }];
  const cached = new CachedChecks(clock, [
    { name: 'firewall', run: () => Promise.reject(new Error('no nft')) },
    { name: 'network', run: () => sleep(clock, 60_000).then(() => []) },
    { name: 'power', run: async () => battery },
  ]);
  await Promise.all([cached.look(), clock.passGently(10_000)]);
  t.deepEqual(cached.checks(), battery);
  const firewall = { name: 'firewall', text: 'no nft' };
  t.deepEqual(cached.unchecked(), [firewall, { name: 'network', text: 'it has not finished yet' }]);
  await clock.passGently(60_000);
  t.deepEqual(cached.unchecked(), [firewall]);
});
