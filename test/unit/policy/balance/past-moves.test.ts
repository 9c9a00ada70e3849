import test from 'ava';
import { PastMoves } from '#runtime/policy/balance/past-moves.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

test('two jobs that cannot migrate anywhere count against a target only once', (t) => {
  const clock = new VirtualClock();
  const past = new PastMoves(clock);
  const place = { to: 'fd00::1', reservationId: 1, why: 'load' } as const;
  const judged: string[] = [];
  for (let round = 0; round < 4; round++)
    for (const id of ['0badcafe', 'cafebabe']) {
      judged.push(past.failed({ home: 'fd00::2', id, generation: 1 }, place, 'aborted'));
      clock.pass(60_000);
    }
  t.deepEqual(judged, ['stays', 'failed', ...Array<string>(6).fill('stays')]);
});
