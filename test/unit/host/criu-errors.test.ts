import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { whyFailed } from '#runtime/host/dump-guest.ts';
import { folderWith } from '../../helpers/folder-with.ts';

function shown(t: ExecutionContext, lines: readonly string[], killed = false): string {
  const log = path.join(folderWith(t, []), 'dump.log');
  writeFileSync(log, lines.join('\n'));
  return whyFailed({ status: killed ? undefined : 1, out: '', err: '' }, log);
}

test("what CRIU's log always has as errors is not told as the reason", (t) => {
  const text = shown(t, [
    '(00.012) Error (criu/util.c:641): exited, status=1',
    '(00.020) Error (criu/util.c:1078): Unable to restore TCP_CORK (1): Operation not supported',
    "(00.210) Error (criu/page-xfer.c:250): page-xfer: Can't write pages to socket: Broken pipe",
    '(00.220) Error (criu/cr-dump.c:2053): Dumping FAILED.',
  ]);
  t.is(text, "page-xfer: Can't write pages to socket: Broken pipe");
});

test('a task that ends while it is restored is', (t) => {
  t.is(shown(t, ['(00.310) Error (criu/cr-restore.c:1480): 8 exited, status=1']), '8 exited, status=1');
});

test('one that was killed, or says nothing, has a reason all the same', (t) => {
  t.is(shown(t, [], true), 'it was killed or timed out');
  t.is(shown(t, []), 'it ended with status 1');
});
