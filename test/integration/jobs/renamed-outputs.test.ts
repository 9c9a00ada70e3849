// Recreates the renamed outputs of an earlier release's checkpoint with the real shim, on the real files of an ordinary user.
import { execFileSync } from 'node:child_process';
import { chownSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import test, { type ExecutionContext } from 'ava';
import type { Checkpoint } from '#runtime/jobs/home/core/checkpoints/checkpoint-store.ts';
import { recreateOutputs } from '#runtime/jobs/home/core/checkpoints/recreate-outputs.ts';
import { changedFile, saveFiles } from '#runtime/jobs/home/core/checkpoints/saved-files.ts';
import { userFilesThrough } from '#runtime/jobs/home/linux/user-files.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { sanitizedPrograms } from '../../helpers/system/member-programs.ts';

const user = { uid: 4321, gid: 4321, groups: [] };
const files = { ...userFilesThrough(`${await sanitizedPrograms()}/shim`), ofDeputy: () => undefined };
/** The release b667a0ed made checksums of outputs up to this size. */
const LIMIT = 2 ** 30;
const FINISH = 'printf later >>f.part; mv f.part f';
const UNCHANGED = 'f:savedlater';
const RECREATED = 'f:savedlater f.part:saved';

/** Takes the checkpoint of a job that has written `saved` to its output. */
async function saved(t: ExecutionContext, { name = 'f.part', before = '', appends = false } = {}) {
  const cwd = mkdtempSync(`${realpathSync(tmpdir())}/renamed-`);
  t.teardown(() => rmSync(cwd, { recursive: true }));
  chownSync(cwd, user.uid, user.gid);
  const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd, ...user, encoding: 'utf8' }).trim();
  sh(`mkdir -p "$(dirname ${name})"; printf saved >${name}; ${before}`);
  const path = `${cwd}/${name}`;
  const job = { deputy: {}, spec: { user, cwd, stdio: [] } } as unknown as Job;
  const [file] = (await saveFiles(files, job, [{ path, isCode: false }])).files;
  const [sum] = file.size > LIMIT ? [] : await files.digest(user, [{ path, size: file.size, limit: LIMIT }]);
  const record = { files: [{ ...file, unfinished: { appends, ...(sum && { sum }) } }] };
  const entry = {
    id: '5f3a09c2',
    uid: user.uid,
    bytes: 1,
    files: 1,
    checkpoint: { id: '5f3a09c2', spec: job.spec, dump: {}, ...record } as Checkpoint,
  };
  const amend = async (_key: unknown, facts: object) => void (entry.checkpoint = { ...entry.checkpoint, ...facts });
  const refusal = async () => (await changedFile(files, entry.checkpoint))?.replaceAll(`${cwd}/`, '');
  const contents = () => sh('for f in $(LC_ALL=C ls -A); do [ -d "$f" ] || printf "%s " "$f:$(cat "$f")"; done');
  /** Returns the refusal, or else the directory's files with their contents. */
  const resume = async (parts = {}, checkWanted = () => {}) => {
    const refused = await refusal();
    if (refused === undefined)
      await recreateOutputs(files, { get: () => entry, amend, ...parts }, entry.checkpoint, checkWanted);
    return refused ?? contents();
  };
  return { sh, entry, amend, refusal, contents, resume };
}

test("a check changes nothing, and a resume makes a copy of the user's with the saved size and mode", async (t) => {
  const { sh, refusal, contents, resume } = await saved(t, { before: 'chmod 660 f.part' });
  sh(`${FINISH}; chmod 444 f`);
  t.deepEqual([await refusal(), contents()], [undefined, UNCHANGED]);
  t.is(await resume(), RECREATED);
  t.is(sh('stat -c "%u %a" f.part'), '4321 660');
});

test('an output is found in another directory of the job, and may have been empty', async (t) => {
  const { sh, resume } = await saved(t, { name: 'work/f.tmp', before: ': >work/f.tmp' });
  sh('echo later >>work/f.tmp; mkdir -p done/1; mv work/f.tmp "done/1/é\n f"');
  await resume();
  t.is(sh('wc -c <work/f.tmp'), '0');
});

test('each further resume finds the saved bytes, whether the job has appended to its copy or renamed it', async (t) => {
  const { sh, resume } = await saved(t, { appends: true });
  for (const progress of [FINISH, ':', 'printf la >>f.part', FINISH, 'rm f.part']) {
    sh(progress);
    t.is(await resume(), RECREATED, progress);
  }
  sh('printf S 1<>f.part');
  t.is(await resume(), 'f.part was edited since the checkpoint');
});

test('a copy that has got a second name is not truncated', async (t) => {
  const { sh, resume } = await saved(t);
  sh(FINISH);
  await resume();
  sh('printf later >>f.part; ln -f f.part f');
  await t.throwsAsync(resume(), { message: /cannot recreate .*f.part: Too many links/ });
  t.is(sh('cat f'), 'savedlater');
});

test('an output that has kept its name is left as it is', async (t) => {
  const { sh, resume } = await saved(t);
  sh('printf later >>f.part');
  t.is(await resume(), 'f.part:savedlater');
});

const GONE = /was deleted or renamed since the checkpoint$/;
for (const [title, options, change, reason] of [
  ['was edited', {}, `${FINISH}; printf S 1<>f`, /^f.part was renamed .* to f, which was edited$/],
  [
    'has one other byte in 40 MB',
    { before: 'truncate -s 40M f.part' },
    `${FINISH}; printf x | dd of=f bs=1 seek=100000 conv=notrunc 2>&1`,
    /was edited$/,
  ],
  ['was truncated', {}, `${FINISH}; printf sa >f`, /has shrunk from 5 to 2 bytes$/],
  ['the user may not read', {}, `${FINISH}; chmod 0 f`, /has become unreadable$/],
  ['is too large for a checksum', { before: 'truncate -s 5G f.part' }, FINISH, /cannot be verified/],
  ['has left its inode number to another file', {}, 'rm f.part; sleep 0.1; printf saved >f', GONE],
  ['has left its name to another file', {}, `${FINISH}; printf saved >f.part`, /was replaced/],
  ['was set aside', {}, 'mv f.part f.part.1', GONE],
] as const)
  test(`a resume refuses a renamed output that ${title}`, async (t) => {
    const { sh, resume } = await saved(t, options);
    sh(change);
    t.regex(await resume(), reason);
  });

test('a checkpoint of an earlier release resumes only while its output has its name', async (t) => {
  const { sh, entry, amend, resume } = await saved(t);
  await amend(entry, {
    files: entry.checkpoint.files?.map(({ mode: _mode, unfinished: _unfinished, ...file }) => file),
  });
  t.is(await resume(), 'f.part:saved');
  sh(FINISH);
  t.regex(await resume(), GONE);
});

test("a rename after --stop is the user's and is refused, unless the job has run since", async (t) => {
  const { sh, entry, amend, resume } = await saved(t);
  await amend(entry, { delivered: [0, 0, 0] });
  sh('mv f.part f');
  t.regex(await resume(), GONE);
  sh('mv f f.part');
  await resume();
  sh(FINISH);
  t.is(await resume(), RECREATED);
});

test('a job that appends is not resumed while its next output has a beginning', async (t) => {
  const { sh, resume } = await saved(t, { appends: true });
  sh(`${FINISH}; printf next >g.part`);
  t.regex(await resume(), /may append to g.part again; remove that file/);
  sh('mkdir next; mv g.part next');
  t.regex(await resume(), /may append to next\/g.part again/);
  sh('rm next/g.part');
  t.is(await resume(), RECREATED);
});

for (const moment of ['during the copy', 'before the record', 'after the record'])
  test(`a power cut ${moment} leaves no output, and the next resume works`, async (t) => {
    const { sh, amend, resume } = await saved(t);
    sh(FINISH);
    await new Promise((cut) => {
      const neverReturns = async (key: unknown, facts: object) => {
        if (moment === 'after the record') await amend(key, facts);
        await new Promise(cut);
      };
      void resume({ amend: neverReturns });
    });
    if (moment === 'during the copy') sh('truncate -s 2 .plumpos-resume-*');
    t.is(sh('ls'), 'f');
    t.is(await resume(), RECREATED);
  });

test('a copy that cannot be recorded, is no longer wanted or is not allowed leaves nothing', async (t) => {
  const { sh, entry, contents, resume } = await saved(t);
  sh(FINISH);
  await t.throwsAsync(resume({ amend: () => Promise.reject(new Error('full')) }), { message: 'full' });
  const checkWanted = () => {
    if (entry.checkpoint.copies) throw new Error('killed');
  };
  await t.throwsAsync(resume({}, checkWanted), { message: 'killed' });
  sh('chmod 500 .');
  await t.throwsAsync(resume(), { message: /cannot recreate .*f.part: Permission denied/ });
  t.is(contents(), UNCHANGED);
});

test('a copy neither replaces a file that appears meanwhile nor takes an edit that is made meanwhile', async (t) => {
  const { sh, contents, resume } = await saved(t);
  sh(FINISH);
  await t.throwsAsync(resume({ amend: async () => sh('printf mine >f.part') }), { message: /File exists/ });
  t.is(contents(), 'f:savedlater f.part:mine');
  sh('rm f.part');
  await t.throwsAsync(
    resume({}, () => void sh('printf S 1<>f')),
    { message: /has changed meanwhile/ },
  );
  t.is(contents(), 'f:Savedlater');
});
