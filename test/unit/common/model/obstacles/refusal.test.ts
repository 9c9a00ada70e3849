// Tests what users read when a migration is refused.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { CAPTURE_KINDS, FROZEN_KINDS } from '#runtime/common/model/obstacles/capture-kinds.ts';
import { JOB_KINDS } from '#runtime/common/model/obstacles/job-kinds.ts';
import { MEMBER_KINDS } from '#runtime/common/model/obstacles/member-kinds.ts';
import { decodeObstacles, displayable, obstacle } from '#runtime/common/model/obstacles/obstacle.ts';
import { adviceFor, Refusal, withContext } from '#runtime/common/model/obstacles/refusal.ts';

const root = path.resolve(import.meta.dirname, '../../../../..');
const terminals = (count) =>
  Array.from({ length: count }, (_, i) => obstacle('other-terminal', { path: `/dev/pts/${i}` }));

test('a refusal names each kind once, and keeps its remedy inside another error', (t) => {
  t.like(withContext('cannot capture process 7', new Refusal([...terminals(3), obstacle('inotify')])), {
    code: 'PLUMP_REFUSED',
    message: 'cannot capture process 7: cantmove: device /dev/pts/0 (and 2 more); it watches files with inotify',
    hint: "it can migrate if you start it with 'plumpos run'",
  });
});

test('plumpos run is promised only if it removes every obstacle', (t) => {
  const inotify = obstacle('inotify');
  t.is(
    adviceFor([inotify, obstacle('traced', { program: 'gdb' })]),
    "detach the debugger; start it with 'plumpos run'",
  );
  t.is(adviceFor([inotify, obstacle('set-user-id')]), undefined);
  t.regex(adviceFor([inotify, obstacle('named-memory', { name: '/dev/shm/a' })]), /^[^;]* if only its own [^;]*$/);
  t.is(adviceFor([obstacle('set-user-id'), obstacle('traced', { program: 'gdb' })]), 'detach the debugger');
  t.is(adviceFor([]), undefined);
});

test('a file name stays text, and thousands of obstacles hide no other kind', (t) => {
  const odd = obstacle('device', { path: `/dev/{path}$&\n${'x'.repeat(4000)}` });
  const received = decodeObstacles(displayable([...terminals(5000), odd]), 'obstacles');
  t.regex(received.at(-1).text, /^device \/dev\/\{path\}\$&\?x+$/);
});

test('no kind is defined twice, and the capture program prints exactly the frozen ones', (t) => {
  const kinds = [JOB_KINDS, MEMBER_KINDS, CAPTURE_KINDS, FROZEN_KINDS].flatMap(Object.keys);
  t.is(new Set(kinds).size, kinds.length);
  const code = globSync(`${root}/node-runtime/policy/capture/native/**/*.c`).map((file) => readFileSync(file, 'utf8'));
  const printed = [...code.join('').matchAll(/refuse\("(.*)"\)/g)].map(([, kind]) => kind);
  t.deepEqual(new Set(printed).symmetricDifference(new Set(Object.keys(FROZEN_KINDS))), new Set());
});
