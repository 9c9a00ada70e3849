// Tests that depend on the kernel and on CRIU. They run in their native parts, and again in the part `shipped`.
import { mkdtempDisposable } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { startFuzz } from '../common/fuzz.ts';
import { expectAsAtHome } from './as-at-home.ts';
import { script } from './job-scripts.ts';
import type { LabUnderTest } from '../lab/lab.ts';
import { copyProgram } from '../policy/plain-lab.ts';
import { compileFixture } from '../policy/plain-process.ts';

export function testCapturedState(lab: LabUnderTest): void {
  test.serial('/run/hpc explains, locks and migrates ordinary processes, which keep their state', async (t) => {
    await copyProgram(lab, 'state.py');
    const { stdout, stderr } = await lab.as('head', 'alice', script('plain-hpc.sh'));
    t.is(stdout, 'device /dev/ptmx\nlocked (--nomig, plumpos lock)\naway\nchecked\n', stderr);
  });

  test.serial('sleeps, waits and large writes continue through a capture, migrations and a checkpoint', async (t) => {
    await using directory = await mkdtempDisposable(path.join(os.tmpdir(), 'plumpos-blocked-'));
    await lab.ok('copy', await compileFixture(directory.path, 'blocked'), 'head:/home/alice/blocked');
    const { stdout, stderr } = await lab.as('head', 'alice', script('blocked-calls.sh'));
    t.is(stdout, 'captured: checked\njob: checked\ntimed: checked\n', stderr);
  });

  test.serial('a job does not migrate in the middle of a directory walk, and does afterwards', async (t) => {
    const { stdout, stderr } = await lab.as('head', 'alice', script('directory-walk.sh'));
    t.regex(
      stdout,
      /cantmove: it is in the middle of reading the directory \/home\/alice\/walk .*\n  try again in a moment\nmoved\n$/,
      stderr,
    );
  });

  test.serial('cp -x neither migrates nor is captured, and copies every directory', async (t) => {
    const { stdout, stderr } = await lab.as('head', 'alice', script('copy-walk.sh'));
    t.is(stdout, 'cp -x would skip directories\nwhole\n'.repeat(2), stderr);
  });
}

/** Threads at home and in two migrating jobs use the same files. @param directory is one that alice can write */
export function testSharedFiles(lab: LabUnderTest, where: string, directory: string, rounds: number): void {
  test.serial(`threads and members that share files ${where} read only what has been written`, async (t) => {
    const { seed } = startFuzz();
    for (const name of ['shared-files.py', 'shared_models.py'])
      await lab.ok(
        'copy',
        path.resolve(import.meta.dirname, '../../fixtures/homefs', name),
        `head:/home/alice/${name}`,
      );
    const members = "env 'plumpos run --on n1,n2,head' 'plumpos run --on n2,n1,head'";
    const run = `python3 -B shared-files.py ${seed} ${rounds} $(mktemp -d -p ${directory}) --move n1,n2,head ${members}`;
    const { stdout, stderr } = await lab.as('head', 'alice', run);
    t.log(`PLUMPOS_SEED=${seed}: ${stdout}`);
    t.regex(stdout, /^every read was right/, stderr);
  });
}

export function testFilesAsAtHome(lab: LabUnderTest): void {
  test.serial('a background process migrates after its program has exited, and plumpos kill ends it', (t) =>
    expectAsAtHome(t, lab, 'background', ['status 4', 'ended']),
  );

  test.serial('open files of removed directories migrate, and leave no file behind', (t) =>
    expectAsAtHome(t, lab, 'deleted', ['first', 'second', 'removed', 'cleaned up']),
  );

  test.serial('a flock on a file or directory holds after a migration', (t) =>
    expectAsAtHome(t, lab, 'locks', ['held', 'held']),
  );
}
