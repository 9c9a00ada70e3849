// The decoders for the data that homes and hosts exchange.
import test from 'ava';
import {
  decodeDumpRecord,
  decodeGuestRef,
  decodeGuestView,
  decodeReservation,
  decodeQuiesceRecord,
  decodeStarted,
} from '#runtime/common/model/job/guest.ts';
import { decodeJobSpec, decodeFileAccess } from '#runtime/common/model/job/job-spec.ts';
import type { RouteTarget } from '#runtime/common/model/job/guest-ops.ts';
import { jobSpec } from '../../../../helpers/jobs/job-spec.ts';

const clone = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

test('a job specification survives JSON unchanged, including bytes that are not UTF-8', (t) => {
  const spec = jobSpec({ env: ['NAME=J\u00fcrgen\u00ff', 'EMPTY='], cwd: '/home/\u00e4' });
  t.deepEqual(decodeJobSpec(clone(spec), 'job'), spec);
});

test('a missing, unknown or invalid field of a job specification is refused and named', (t) => {
  const spec = jobSpec();
  const bad: readonly [object, string][] = [
    [{ ...spec, extra: 1 }, "'extra'"],
    [{ ...spec, argv: undefined }, 'job.argv'],
    [{ ...spec, argv: ['a\0b'] }, 'job.argv[0]'],
    [{ ...spec, argv: ['\u0100'] }, 'job.argv[0]'],
    [{ ...spec, user: { uid: -1, gid: 0, groups: [] } }, 'job.user.uid'],
    [{ ...spec, pid: 1 }, 'job.pid'],
    [{ ...spec, stdio: ['fifo'] }, 'job.stdio[0]'],
    [{ ...spec, network: { address: 'here' } }, 'job.network'],
    [{ ...spec, rlimits: [{ resource: 7, soft: '-1', hard: '1' }] }, 'job.rlimits[0].soft'],
  ];
  for (const [value, where] of bad) {
    const error = t.throws(() => decodeJobSpec(clone(value), 'job'), { code: 'PLUMP_PROTOCOL' });
    t.true(error?.message.includes(where), `${error?.message} names ${where}`);
  }
  for (const value of [null, 3, 'job', []]) t.throws(() => decodeJobSpec(value, 'job'), { code: 'PLUMP_PROTOCOL' });
});

test('guest references, reservations and dump records are decoded strictly', (t) => {
  const ref = { home: 'fd12:1::7', id: '0badcafe', generation: 3 };
  t.deepEqual(decodeGuestRef(clone(ref), 'ref'), ref);
  for (const patch of [
    { home: '10.0.0.1' },
    { id: '../../etc' },
    { id: '0BADCAFE' },
    { generation: 0 },
    { generation: 1.5 },
  ])
    t.throws(() => decodeGuestRef({ ...ref, ...patch }, 'ref'), { code: 'PLUMP_PROTOCOL' });
  const route: RouteTarget = { member: ref.home };
  t.is(decodeGuestRef(ref, 'ref').home, route.member);
  const want = { token: 'a'.repeat(32), uid: 1000, memoryBytes: 1, imageBytes: 0, cpuFlags: ['sse2'] };
  t.deepEqual(decodeReservation(clone(want), 'want'), want);
  t.throws(() => decodeReservation({ ...want, token: 'A'.repeat(32) }, 'want'), { code: 'PLUMP_PROTOCOL' });
  const lock = { inside: 5, fd: 3, kind: 'fcntl', mode: 'write', start: 0, end: -1, file: '8:1:42' };
  const quiet = { stopped: [5], locks: [lock] };
  t.deepEqual(decodeQuiesceRecord(clone(quiet), 'quiet'), quiet as never);
  const files = { port: 30_000, token: 'a'.repeat(32), volumes: [{ path: '/', number: 0, isFile: false }] };
  t.deepEqual(decodeFileAccess(clone(files), 'files'), files);
  const dump = { quiet, bytes: 9, frozenMs: 1.5, tasks: [{ pid: 5, name: 'awk', stopped: false, files: ['/x'] }] };
  t.deepEqual(decodeDumpRecord(clone(dump), 'dump'), dump as never);
  const usage = { tasks: 2, memoryBytes: 1, imageBytes: 1, cpuMs: 1, waitedMs: 1 };
  const view = { ref, uid: 1000, state: 'running', command: 'awk', ...usage };
  t.deepEqual(decodeGuestView(clone(view), 'view'), view as never);
  t.throws(() => decodeGuestView({ ...view, state: 'asleep' }, 'view'), { code: 'PLUMP_PROTOCOL' });
  t.deepEqual(decodeStarted({ exec: 2, text: 'No such file' }, 'started'), { exec: 2, text: 'No such file' });
});

test('the source of a bind mount cannot lead out of its volume', (t) => {
  const decode = (inner: string) => {
    const volumes = [{ path: '/mnt', number: 0, isFile: false, inner }];
    return decodeFileAccess({ port: 30_000, token: 'a'.repeat(32), volumes }, 'files').volumes[0]?.inner;
  };
  for (const inner of ['/a', '/a b/.c/...', '/..\n', '/\u00FF']) t.is(decode(inner), inner);
  for (const inner of ['', '/', '1', '/..', '/a/../..', '/a\n/../b', '/.', '//a', '/a/', '/..\0', '/\u012E\u012E'])
    t.throws(() => decode(inner), { code: 'PLUMP_PROTOCOL' }, inner);
});
