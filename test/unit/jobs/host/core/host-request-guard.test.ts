import test from 'ava';
import { HostRequestGuard } from '#runtime/jobs/host/core/host-request-guard.ts';
import type { HostOps } from '#runtime/common/model/job/guest-ops.ts';

const ref = { home: 'fd00::1', id: 'a', generation: 1 };

test('delayed requests of an aborted migration are refused and do not disturb the next one', async (t) => {
  const done: string[] = [];
  const note = (name: string) => async (_: unknown, move: unknown) => void done.push(`${name} ${JSON.stringify(move)}`);
  const ops = { quiet: note('quiet'), resume: note('resume') } as unknown as HostOps;
  const home = new HostRequestGuard(ops, () => undefined).for(ref.home);
  await home.quiet(ref, 2);
  await home.resume(ref, 2);
  await t.throwsAsync(home.quiet(ref, 2), { message: `migration 2 of job ${ref.id} has already ended` });
  await home.quiet(ref, 3);
  await t.throwsAsync(home.resume(ref, 2), { message: `migration 2 of job ${ref.id} has already ended` });
  await home.resume(ref, 3);
  t.deepEqual(done, ['quiet 2', 'resume 2', 'quiet 3', 'resume 3']);
});

test('a reservation that its discard has overtaken leaves no guest', async (t) => {
  const [guests, address] = [new Set(), Promise.withResolvers()];
  const ops = {
    reserve: ({ id }) => address.promise.then(() => guests.add(id)),
    discard: async ({ id }) => (guests.delete(id), {}),
  };
  const home = new HostRequestGuard(ops, () => undefined).for(ref.home);
  const reserving = home.reserve(ref, {});
  await home.discard(ref);
  address.resolve();
  await t.throwsAsync(reserving);
  t.is(guests.size, 0);
});
