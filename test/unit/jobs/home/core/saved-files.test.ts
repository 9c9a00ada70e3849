// Tests which changes to a job's files forbid its resume.
import test from 'ava';
import type { Checkpoint } from '#runtime/jobs/home/core/checkpoints/checkpoint-store.ts';
import { changedFile, continuedOutputs, saveFiles } from '#runtime/jobs/home/core/checkpoints/saved-files.ts';
import type { FileState, UserFiles } from '#runtime/jobs/home/core/user-files.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';

const FILE = { inode: '7', identity: '7:1', size: 10, modified: '1' };
const LARGE = 2 ** 40;
const JOB = { deputy: {}, spec: { user: {}, stdio: ['null', 'pipe', 'pipe'] } } as unknown as Job;
const HELD = [
  { path: '/program', isCode: true },
  { path: '/data', isCode: false, inode: '7' },
  ...['/input', '/large', '/var/lib/sss/mc/passwd'].map((path) => ({ path, isCode: false, isReadOnly: true })),
];

/** The deputy's stdout is `>/out`, and its stderr is `>>/log`. */
function filesWith(changes: Record<string, Partial<FileState & { sum: string }> | 'missing'> = {}): UserFiles {
  const stateOf = (path: string, change = changes[path]) =>
    change === 'missing' ? change : { ...FILE, ...(path === '/large' && { size: LARGE }), ...change };
  const sumOf = (path: string, change = changes[path]) => (change === 'missing' ? undefined : (change?.sum ?? 'same'));
  return {
    identify: (_user, paths) => Promise.resolve(paths.map((path) => stateOf(path))),
    digest: (_user, files) => Promise.resolve(files.map(({ path }) => sumOf(path))),
    ofDeputy: () => ({ nameOf: (fd) => (fd === 1 ? '/out' : '/log'), appends: (fd) => fd === 2 }),
  };
}

const saved = { id: '5f3a09c2', spec: JOB.spec, dump: {}, ...(await saveFiles(filesWith(), JOB, HELD)) } as Checkpoint;

test('a resume is refused with the name of a file that is another one, has shrunk, or is changed code', async (t) => {
  const refuses = async (changes: Parameters<typeof filesWith>[0], message: RegExp) =>
    t.regex((await changedFile(filesWith(changes), saved)) ?? '', message);
  await refuses({ '/data': { identity: '7:2' } }, /^\/data was replaced/);
  await refuses({ '/data': 'missing' }, /^\/data was deleted/);
  await refuses({ '/data': { size: 9 } }, /^\/data has shrunk from 10 to 9 bytes/);
  await refuses({ '/program': { modified: '2' } }, /^\/program has changed/);
});

test('a data file may have grown, and a checkpoint without a record of its files resumes', async (t) => {
  t.is(await changedFile(filesWith({ '/data': { size: 11, modified: '2' } }), saved), undefined);
  t.is(await changedFile(filesWith({ '/data': 'missing' }), { spec: JOB.spec } as Checkpoint), undefined);
});

test('an input that was edited in place forbids a resume, unless the user accepts that', async (t) => {
  for (const changes of [
    { '/input': { sum: 'other' } },
    { '/input': { sum: 'other', size: 11, modified: '2' } },
    { '/input': { size: 9, modified: '2' } },
    { '/large': { modified: '2' } },
    { '/large': { sum: 'other', size: LARGE + 1, modified: '2' } },
  ]) {
    const expected = new RegExp(`^${Object.keys(changes)[0]} was edited .*'plumpos resume --edited-input 5f3a09c2'`);
    t.regex((await changedFile(filesWith(changes), saved)) ?? '', expected);
    t.is(await changedFile(filesWith(changes), saved, { acceptsEdits: true }), undefined);
  }
  t.regex((await changedFile(filesWith({ '/input': 'missing' }), saved, { acceptsEdits: true })) ?? '', /was deleted/);
});

test("an input may have grown or been touched, and so may a name service's cache change", async (t) => {
  for (const changes of [
    { '/input': { modified: '2' } },
    { '/input': { size: 11, modified: '2' }, '/large': { size: LARGE + 1, modified: '2' } },
    { '/var/lib/sss/mc/passwd': { sum: 'other', modified: '2' } },
    { '/data': { sum: 'other', modified: '2' } },
  ])
    t.is(await changedFile(filesWith(changes), saved), undefined);
});

test('small inputs leave a larger one enough to be read whole', async (t) => {
  const held = ['/a', '/b', '/c'].map((path) => ({ path, isCode: false, isReadOnly: true }));
  const { files = [] } = await saveFiles(filesWith({ '/b': { size: 15 * 2 ** 20 } }), JOB, held);
  t.deepEqual(
    files.map(({ size, input }) => size <= (input?.limit ?? 0)),
    [true, true, true],
  );
});

test('output continues in a rotated log, but neither in a replaced nor in a truncated result', async (t) => {
  const other = { identity: '8:2', size: 0 };
  t.like(await continuedOutputs(filesWith({ '/out': other, '/log': other }), saved), [{ fd: 2, path: '/log' }]);
  await t.throwsAsync(continuedOutputs(filesWith({ '/out': { size: 0 } }), saved), { message: /^\/out has shrunk/ });
});

test('no checkpoint is taken of a job whose open file has been replaced at home', async (t) => {
  await t.throwsAsync(saveFiles(filesWith({ '/data': { inode: '8' } }), JOB, HELD), {
    message: /^\/data was deleted or/,
  });
});
