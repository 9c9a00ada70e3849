import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { groupCommit } from '#runtime/common/base/group-commit.ts';

test('an item that arrives during a commit waits for the next one, which it shares', async (t) => {
  const [groups, first] = [[] as string[], Promise.withResolvers<void>()];
  const add = groupCommit<string>(async (items) => {
    if (groups.push(items.join()) === 1) await first.promise;
    else throw new Error('full');
  });
  const a = add('a');
  await setImmediate();
  const later = [add('b'), add('c')].map((each) => t.throwsAsync(each, { message: 'full' }));
  await setImmediate();
  t.deepEqual(groups, ['a']);
  first.resolve();
  await Promise.all([a, ...later]);
  t.deepEqual(groups, ['a', 'b,c']);
});
