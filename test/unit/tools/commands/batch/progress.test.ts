// The estimate of a batch's end.
import test from 'ava';
import { Progress } from '#runtime/tools/commands/batch/progress.ts';

test('jobs that fail at once give no estimate of the end, and a late failure does', (t) => {
  const progress = new Progress(undefined);
  const fail = (endedAt: number) =>
    progress.finished(
      { seq: 1, command: 'sim' },
      { status: 1, signal: 0, host: 'n1', started: true, startedAt: 0, endedAt },
      100,
    );
  for (let count = 0; count < 5; count++) fail(50);
  t.is(progress.remainingMs(100), undefined);
  fail(60_000);
  t.not(progress.remainingMs(100), undefined);
});
