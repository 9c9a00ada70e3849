// The periodic removal of tunnels to members that are gone.
import test from 'ava';
import { sweepTunnels } from '#runtime/jobs/home/sweep-tunnels.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

const HOUR_MS = 3_600_000;

test('unused tunnels are removed every hour, even after a failed sweep', async (t) => {
  const clock = new VirtualClock();
  const swept: (readonly string[])[] = [];
  const warned: string[] = [];
  const members = ['fd00::1', 'fd00::2'];
  const links = {
    keepTunnels: async (kept: readonly string[]) => {
      swept.push(kept);
      if (swept.length === 1) throw new Error('ip is busy');
    },
  };
  const log = { warn: (text: string) => void warned.push(text) };
  const sweep = sweepTunnels({ clock, log } as never, links, () => [...members]);
  await clock.passGently(HOUR_MS - 1);
  t.deepEqual(swept, []);
  await clock.passGently(1);
  members.pop();
  await clock.passGently(HOUR_MS);
  t.deepEqual(swept, [['fd00::1', 'fd00::2'], ['fd00::1']]);
  t.deepEqual(warned, ['cannot remove unused tunnels']);
  sweep[Symbol.dispose]();
  await clock.passGently(2 * HOUR_MS);
  t.is(swept.length, 2);
});
