// Tests how runAva reports hangs and early exits.
import test from 'ava';
import { runAva } from '#builder/host/ava.ts';

/** Runs a fake ava that prints `lines` and exits with `status`, or hangs without one. Returns runAva's failures. */
async function failuresOf(lines: readonly string[], status: number | undefined): Promise<readonly string[]> {
  const stopped = Promise.withResolvers<void>();
  const written = async function* () {
    yield* lines;
    if (status === undefined) await stopped.promise;
  };
  return await runAva({
    files: ['test/a.test.ts'],
    concurrency: 1,
    hangMinutes: 0.001,
    signal: new AbortController().signal,
    onResult: () => {},
    start: () => ({
      lines: written(),
      ended: async () => ({ status: status ?? 'SIGTERM', stderr: 'cause' }),
      stop: () => stopped.resolve(),
    }),
  });
}

test('a hung run is stopped, and the failure names the last test that finished', async (t) => {
  t.deepEqual(await failuresOf(['ok 1 - a', 'not ok 2 - b'], undefined), [
    "ava timed out: no output for 0.001 minutes after 'b'\ncause",
  ]);
});

test('an early exit is a separate failure, even after a failed test', async (t) => {
  t.deepEqual(await failuresOf(['not ok 1 - a'], 1), ['ava exited with 1: cause']);
  t.deepEqual(await failuresOf(['not ok 1 - a', '1..1'], 1), []);
  t.deepEqual(await failuresOf(['ok 1 - a', '1..1'], 0), []);
});
