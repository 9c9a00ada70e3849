import test from 'ava';
import { calibrate } from '#runtime/policy/balance/linux/calibrate.ts';

const printing = (output: string) => async () => output;

test('each output line gives the rates of one core, alone and with busy siblings', async (t) => {
  const passed: string[] = [];
  const rates = await calibrate([[0, 4], [6]], async (_file, args) => {
    passed.push(...args);
    return '20 40 12 25\n7 9\n';
  });
  t.deepEqual(passed, ['0,4', '6']);
  t.deepEqual(rates, [
    { alone: { integer: 20, float: 40 }, shared: { integer: 12, float: 25 } },
    { alone: { integer: 7, float: 9 } },
  ]);
});

test('malformed output and zero rates are rejected', async (t) => {
  for (const output of ['', '5\n', '5 six\n', '5 6 7 8\n', '5 6\n7 8\n', '-5 6\n'])
    await t.throwsAsync(calibrate([[0]], printing(output)), { code: 'PLUMP_TOOL' }, output);
  await t.throwsAsync(calibrate([[0]], printing('5 0\n')), { code: 'PLUMP_BUSY' });
});
