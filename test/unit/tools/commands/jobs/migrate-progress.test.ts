// Tests the progress line of `plumpos migrate`.
import test from 'ava';
import { progressText, withProgress } from '#runtime/tools/commands/jobs/migrate-progress.ts';

const MB = 2 ** 20;

test('the progress line says whether the job runs, and how much memory was sent', (t) => {
  t.deepEqual(
    [
      {},
      { to: 'n2', step: 'reserve' },
      { to: 'n2', step: 'precopy', round: 1, sentBytes: 64 * MB, dueBytes: 256 * MB },
      { to: 'n2', step: 'restore' },
    ].map(progressText),
    ['waiting', 'preparing n2', 'to n2: [####............] 64M of 256M, running, round 1', 'to n2: paused, restore'],
  );
});

test('a terminal gets one line that is redrawn and erased, even if the migration fails', async (t) => {
  const lines: string[] = [];
  const migration = Promise.withResolvers<never>();
  const err = (line: string) => void (lines.push(line) === 2 && migration.reject(new Error('it stays')));
  await t.throwsAsync(withProgress({ err, interactive: true }, async () => ({}), migration.promise));
  t.deepEqual(lines, ['waiting', '\u001B[A\u001B[2Kwaiting', '\u001B[A\u001B[2K\u001B[A']);
});
