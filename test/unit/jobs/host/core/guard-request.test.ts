import test from 'ava';
import { guardingIn } from '#runtime/jobs/host/core/guard-request.ts';

test('the guard of a job from an earlier release watches every instruction that can fault', (t) => {
  const guard = { isStrict: false, watched: [] };
  const watched = guardingIn({ guard })?.watched ?? [];
  t.deepEqual([watched.includes('avx512'), watched.includes('lzcnt')], [true, false]);
  t.is(guardingIn({ guard, mathFlags: [] }), guard);
});
