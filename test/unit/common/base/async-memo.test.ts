import test from 'ava';
import { AsyncMemo } from '#runtime/common/base/async-memo.ts';

test('a value is cached until it is forgotten, and a failure is not cached', async (t) => {
  let asked = 0;
  const fails = new Set([1]);
  const value = new AsyncMemo(async () => {
    asked++;
    if (fails.has(asked)) throw new Error(`no answer ${asked}`);
    return asked;
  });
  await t.throwsAsync(value.get(), { message: 'no answer 1' });
  t.deepEqual(await Promise.all([value.get(), value.get()]), [2, 2]);
  value.forget();
  t.is(await value.get(), 3);
});
