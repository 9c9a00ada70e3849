import test from 'ava';
import { decayOf } from '#runtime/tools/commands/ctl/ctl-knobs.ts';

test('setdecay takes an interval, optionally with two factors in thousandths', (t) => {
  t.deepEqual(decayOf(['5']), { decaySeconds: 5 });
  t.deepEqual(decayOf(['1', '975', '926']), { decaySeconds: 1, slowDecay: 975, fastDecay: 926 });
  for (const bad of [[], ['0'], ['x'], ['1', '975'], ['1', '1001', '1'], ['3601'], ['1', '-1', '1']])
    t.throws(() => decayOf(bad), { code: 'PLUMP_USAGE', message: /^plumpos ctl setdecay: / }, bad.join(' '));
});
