// A PC is ok only if each of its tests has given a result.
import test from 'ava';
import { verdictOf } from '#runtime/tools/commands/stress/hardware-verdict.ts';

const SOUND = { name: 'n1', output: 'cpu 0 900 0\nram 200 240 0\n', samples: [{ links: [] }] };

test('a PC whose tests have given no result is untested', (t) => {
  t.is(verdictOf(SOUND).verdict, 'ok');
  for (const lack of [{ output: '' }, { output: 'cpu 0 9 0\nram 0 240 0\n' }, { samples: [{ error: 'timed out' }] }])
    t.is(verdictOf({ ...SOUND, ...lack }).verdict, 'untested', JSON.stringify(lack));
});
