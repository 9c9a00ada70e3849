import test from 'ava';
import { confirmedUser, type HomeJob, rightsOf } from '#runtime/jobs/mfs/core/rights.ts';

const [HOME, SOURCE, TARGET] = ['fd00::1', 'fd00::2', 'fd00::3'];
const user = { uid: 1000, gid: 1000, groups: [] };
const job: HomeJob = {
  id: '0000000a',
  host: SOURCE,
  generation: 2,
  token: '',
  state: { name: 'running' },
  spec: { user },
};
const confirm = (patch: Partial<HomeJob>, host: string, generation: number, home = HOME) =>
  confirmedUser(HOME, [{ ...job, ...patch }], { host, job: { home, id: job.id, generation } });

test('a home confirms the current copy of a job, and the target of its migration', (t) => {
  const move = { to: TARGET, generation: 3, token: '' } as const;
  t.is(confirm({ state: { name: 'migrating', move, isCleared: true } }, SOURCE, 2), user);
  t.is(confirm({ state: { name: 'migrating', move, isCleared: true } }, TARGET, 3), user);
});

test("a home denies a stale copy, an ended job, another home's job and another member's local user", (t) => {
  const claims = [
    () => confirm({}, SOURCE, 1),
    () => confirm({}, TARGET, 2),
    () => confirm({ state: { name: 'ended', end: { status: 125, text: 'lost' } } }, SOURCE, 2),
    () => confirm({}, SOURCE, 2, TARGET),
    () => confirmedUser(HOME, [job], { host: SOURCE }),
  ];
  for (const claim of claims) t.throws(claim, { code: 'PLUMP_DENIED' });
});

test("a local user does not keep root's group", async (t) => {
  const deps = { self: HOME, confirm: () => Promise.reject(new Error('not asked')), anonymousId: undefined };
  const { actsAs } = await rightsOf(deps, HOME, { user: { uid: 1000, gid: 0, groups: [0, 44] } });
  t.deepEqual(actsAs, { uid: 1000, gid: 65_534, groups: [44] });
});
