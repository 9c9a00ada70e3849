import { execFileSync } from 'node:child_process';
import test from 'ava';
import { loopCommand, loopResult, roundsFor } from '#runtime/tools/commands/prove/loop.ts';

test('the computed result matches the output of awk', (t) => {
  for (const rounds of [0, 1, 2, 7, 1000, 123_457]) {
    const [file = '', ...words] = loopCommand(rounds, 'one');
    t.is(Number(execFileSync(file, words, { encoding: 'utf8' })), loopResult(rounds), `${rounds} rounds`);
  }
  // This count does not fit into 32 bits.
  t.true(Number.isInteger(loopResult(20_000_000_000)));
});

test('calibration lengthens its trials until they are reliable', async (t) => {
  const tried: number[] = [];
  const slow = async (rounds: number) => {
    tried.push(rounds);
    return 0.1 + rounds / 1_000_000;
  };
  const rounds = await roundsFor(120, slow);
  t.true(rounds > 118_000_000 && rounds < 120_000_000, `${rounds}`);
  t.deepEqual(tried.splice(0), [50_000, 200_000, 800_000, 3_200_000, 11_636_364]);
  await roundsFor(40, slow);
  t.deepEqual(tried, [50_000, 200_000, 800_000, 3_200_000], 'a short loop needs no extra trial');
});
