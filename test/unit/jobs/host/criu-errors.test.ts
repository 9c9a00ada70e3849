import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { whyFailed } from '#runtime/jobs/host/source/dump-memory.ts';
import { folderWith } from '../../../helpers/common/folder-with.ts';

function reasonFor(t: ExecutionContext, lines: readonly string[], killed = false): string {
  const log = path.join(folderWith(t, []), 'dump.log');
  writeFileSync(log, lines.join('\n'));
  return whyFailed({ status: killed ? undefined : 1, out: '', err: '' }, log);
}

test("harmless errors that are always in CRIU's log are not reported as the cause", (t) => {
  const text = reasonFor(t, [
    '(00.012) Error (criu/util.c:641): exited, status=1',
    '(00.020) Error (criu/util.c:1078): Unable to restore TCP_CORK (1): Operation not supported',
    "(00.210) Error (criu/page-xfer.c:250): page-xfer: Can't write pages to socket: Broken pipe",
    '(00.220) Error (criu/cr-dump.c:2053): Dumping FAILED.',
  ]);
  t.is(text, "page-xfer: Can't write pages to socket: Broken pipe");
});

test('a task that exits during the restore is reported as the cause', (t) => {
  t.is(reasonFor(t, ['(00.310) Error (criu/cr-restore.c:1480): 8 exited, status=1']), '8 exited, status=1');
});

test('a CRIU that was killed or logged no error still gets a reason', (t) => {
  t.is(reasonFor(t, [], true), 'it was killed or timed out');
  t.is(reasonFor(t, []), 'it ended with status 1');
});
