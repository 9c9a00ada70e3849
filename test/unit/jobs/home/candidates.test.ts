// Which members a home asks for their load.
import test from 'ava';
import { Candidates } from '#runtime/jobs/home/candidates.ts';
import type { NodeView } from '#runtime/common/model/member/member.ts';
import { memberEntry } from '../../../helpers/network/member-room.ts';

test('only the selected members are asked for their load, and each at most once a second', async (t) => {
  const members = ['a', 'b'].map(
    (name, index): NodeView => ({
      ...memberEntry(index),
      name,
      state: 'alive',
      addresses: [],
      self: false,
      silentMs: 0,
    }),
  );
  const asked: string[] = [];
  let now = 0;
  const candidates = new Candidates({
    members: () => members,
    load: async ({ name }) => (asked.push(name), { runnable: 0, cpus: 1, freeBytes: 1 }),
    jobs: () => [],
    now: () => now,
  });
  t.like(await candidates.get(({ name }) => name === 'b'), [{ name: 'b' }]);
  t.is((await candidates.get()).length, 2);
  t.deepEqual(asked, ['b', 'a']);
  now = 1001;
  await candidates.get(({ name }) => name === 'a');
  t.deepEqual(asked, ['b', 'a', 'a']);
});

test('the role of a home closes the members on which its jobs may not run', async (t) => {
  const closedFor = async (ownRole: string) => {
    const members = [ownRole, 'server', 'single'].map(
      (role, index): NodeView => ({
        ...memberEntry(index),
        role,
        state: 'alive',
        addresses: [],
        self: index === 0,
        silentMs: 0,
      }),
    );
    const load = async () => ({ runnable: 0, cpus: 1, freeBytes: 1 });
    const candidates = new Candidates({ members: () => members, load, jobs: () => [], now: () => 0 });
    return (await candidates.get()).map(({ closed }) => closed !== undefined);
  };
  t.deepEqual(await closedFor('half-duplex'), [false, false, false]);
  t.deepEqual(await closedFor('server'), [false, false, true]);
  t.deepEqual(await closedFor('off'), [false, true, true]);
});
