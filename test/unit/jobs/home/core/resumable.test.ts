// Tests what the list of checkpoints says about those that cannot be resumed or checked.
import test from 'ava';
import { withVerdicts } from '#runtime/jobs/home/core/checkpoints/resumable.ts';
import { MoveRoom } from '../../../../helpers/jobs/move-room/move-room.ts';

const FILE = { identity: '7:1', size: 10 };
const STATES = {
  '/same': async () => FILE,
  '/short': async () => ({ ...FILE, size: 0 }),
  '/gone': async () => 'missing',
  '/fails': () => Promise.reject(new Error('no answer')),
  '/hangs': () => new Promise(() => {}),
};
const holding = (path: string, as = 'files') => ({
  checkpoint: { spec: { user: {} }, dump: {}, [as]: [{ path, ...FILE }] },
});

async function verdicts(entries: readonly object[], pid?: number) {
  const room = new MoveRoom();
  const files = {
    identify: (_user, paths) => Promise.all(paths.map((path) => STATES[path]())),
    digest: async () => [],
  };
  const home = { clock: room.clock, files, checkpoints: { get: (id) => entries[id] } };
  const views = await room.outcome(
    withVerdicts(
      home,
      entries.map((_entry, id) => ({ id, pid })),
    ),
  );
  return views.map(({ unresumable, unchecked }) => (unchecked ? 'unchecked' : unresumable));
}

test('the list says why a checkpoint cannot be resumed', async (t) => {
  t.deepEqual(await verdicts([holding('/same'), holding('/gone'), { problem: 'its manifest is damaged' }]), [
    undefined,
    '/gone was deleted or renamed since the checkpoint',
    'its manifest is damaged',
  ]);
});

test('what only a new deputy lacks counts once the job has ended', async (t) => {
  const entries = [
    holding('/short', 'outputs'),
    { checkpoint: { spec: { user: {}, extras: [{ fd: 3, kind: 'in' }] }, dump: {} } },
  ];
  t.deepEqual(await verdicts(entries, 4711), [undefined, undefined]);
  t.regex((await verdicts(entries)).join(), /^\/short has shrunk .*,its descriptor 3 is a pipe/);
});

test('the list arrives although a file system fails or hangs, and says what is unchecked', async (t) => {
  const entries = ['/fails', '/same', '/hangs'].map((path) => holding(path));
  t.deepEqual(await verdicts(entries), ['unchecked', undefined, 'unchecked']);
});
