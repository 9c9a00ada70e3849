// Ordinary processes migrate between real members on request and through /run/hpc.
import { mkdtempDisposable } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { script } from '../../helpers/job-scripts.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';
import { copyProgram, migratePipeline } from '../../helpers/plain-lab.ts';
import { compileFixture } from '../../helpers/plain-process.ts';

const lab = labForJobs();

test.serial('a process in a pipeline migrates twice and comes home, and its output is whole', async (t) => {
  const { stdout, stderr } = await migratePipeline(lab, 'best', 'home', 'n2');
  t.is(stdout, 'end\nstatus 7\n', stderr);
});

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
  t.regex(stdout, /cantmove: it is in the middle of reading the directory \/home\/alice\/walk .*\nmoved\n$/, stderr);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
