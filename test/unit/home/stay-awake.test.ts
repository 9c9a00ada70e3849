// Inhibiting sleep while other members depend on this machine.
import test from 'ava';
import { StayAwake } from '#runtime/home/stay-awake.ts';
import { VirtualClock } from '../../helpers/virtual-clock.ts';

test('sleep is inhibited only while the machine is busy', (t) => {
  const clock = new VirtualClock();
  const held: AbortSignal[] = [];
  const state = { busy: false };
  const awake = new StayAwake({ busy: () => state.busy, hold: async (signal) => void held.push(signal), clock });
  clock.pass(60_000);
  t.is(held.length, 0);
  state.busy = true;
  clock.pass(60_000);
  t.deepEqual([held.length, held[0]?.aborted], [1, false]);
  state.busy = false;
  clock.pass(10_000);
  t.true(held[0]?.aborted);
  state.busy = true;
  clock.pass(10_000);
  awake[Symbol.dispose]();
  t.deepEqual([held.length, held[1]?.aborted], [2, true]);
});
