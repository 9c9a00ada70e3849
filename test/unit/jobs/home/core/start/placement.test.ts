// The reasons why a member cannot take a job, and why a job is pinned to its home.
import test from 'ava';
import { obstacle, textsOf } from '#runtime/common/model/obstacles/obstacle.ts';
import { criuTrouble } from '#runtime/common/model/member/criu-trouble.ts';
import {
  placementObstacles,
  type Candidate,
  pinnedObstacles,
  staysHome,
  usesObstacle,
} from '#runtime/jobs/home/core/start/placement.ts';
import { jobSpec } from '../../../../../helpers/jobs/job-spec.ts';

const MB = 2 ** 20;
const place: Candidate = {
  overlay: 'fd00::2',
  name: 'n2',
  self: false,
  closed: undefined,
  runnable: 0,
  cpus: 1,
  freeBytes: 100 * MB,
  cpuFlags: ['avx', 'sse2'],
  xsave: { mask: 0x7, bytes: 832 },
  immobile: undefined,
};
const need = { memoryBytes: 64 * MB, cpuFlags: ['sse2'], xsave: place.xsave, moves: true };

const placementTexts = (...args) => textsOf(placementObstacles(...args));
const pinnedTexts = (...args) => textsOf(pinnedObstacles(...args));

test('each placement blocker names the member and what it lacks', (t) => {
  t.deepEqual(placementTexts(place, need), []);
  t.deepEqual(placementTexts(place, { ...need, cpuFlags: ['avx', 'avx2', 'bmi2', 'sse2'] }), [
    'the CPU of n2 lacks avx2 bmi2',
  ]);
  t.deepEqual(placementTexts(place, { ...need, memoryBytes: 101 * MB }), [
    'not enough memory on n2: 101 MB are wanted, 100 MB are free',
  ]);
  const immobile = criuTrouble({ criu: '' });
  t.deepEqual(placementTexts({ ...place, immobile }, need), ['n2 has no CRIU that works there']);
  t.deepEqual(placementTexts({ ...place, immobile }, { ...need, moves: false }), [], 'a start needs no CRIU');
  t.deepEqual(placementTexts({ ...place, closed: 'takes no guests' }, need), ['n2 takes no guests']);
  t.deepEqual(
    placementTexts({ ...place, closed: 'takes no guests', self: true }, need),
    [],
    'a member always takes its own jobs',
  );
});

test('the reasons that pin a job are determined at its start', (t) => {
  const spec = jobSpec();
  const groups = Array.from({ length: 17 }, (_, index) => 2000 + index);
  t.deepEqual(pinnedTexts(spec, false, []), []);
  t.deepEqual(pinnedTexts(spec, true, []), ['locked (--nomig, plumpos lock)']);
  t.deepEqual(pinnedTexts({ ...spec, network: 'host' }, false, []), ['--net host: it uses the network of home itself']);
  const drive = usesObstacle({ path: '/home/alice/drive', reason: 'it is not listed' });
  t.deepEqual(pinnedTexts(spec, false, [drive]), ['it uses /home/alice/drive: it is not listed']);
  t.deepEqual(pinnedTexts({ ...spec, user: { uid: 0, gid: 0, groups: [] } }, false, []), [
    "root's programs stay at home",
  ]);
  t.deepEqual(pinnedTexts({ ...spec, user: { uid: 1000, gid: 1, groups } }, false, []), []);
});

test('a job stays at home if it cannot leave or was locked there, but a lock alone does not keep it home', (t) => {
  const drive = obstacle('needs-home', { path: '/home/alice/drive', cause: 'it is not listed' });
  t.true(staysHome([drive], 'best'));
  t.true(staysHome([obstacle('locked')], 'home'));
  t.false(staysHome([obstacle('locked')], ['fd00::2']));
  t.false(staysHome([], 'home'));
});
