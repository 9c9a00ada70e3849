// Runs the scripts of docs/reference/batch.md with Debian's POV-Ray, flac and Open MPI on a head and two nodes.
import { globSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { examplePrograms, installPrograms } from '../../helpers/lab/example-programs.ts';
import { equallyFast, JUMBO_FRAMES } from '../../helpers/lab/jobs-room.ts';
import { testNothingLeftBehind, untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';

const root = path.resolve(import.meta.dirname, '../../..');
const DIRECTORY = '/home/alice/examples';
const lab = new LabUnderTest();

test.before(async (t) => {
  t.timeout(1_200_000);
  const [programs] = await Promise.all([
    examplePrograms(),
    lab.up('2', '--head', ...nativeOr('--memory', '512', '--memory', 'head=1024'), ...JUMBO_FRAMES),
  ]);
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
  await untilAllCanMigrate(lab);
  await lab.on('head', 'plumpos', 'ctl', 'stay');
  await equallyFast(lab, ['head', 'n1', 'n2']);
  await installPrograms(lab, programs);
  await lab.on('head', 'install', '-d', '-o', 'alice', DIRECTORY);
  for (const file of globSync(['docs/examples/*', 'test/fixtures/examples/*'], { cwd: root }))
    await lab.ok('copy', path.join(root, file), `head:${DIRECTORY}`);
});

test.after.always(() => lab[Symbol.asyncDispose]());

async function check(t: ExecutionContext, name: string, lines: readonly string[]): Promise<void> {
  t.timeout(600_000);
  const { status, stdout, stderr } = await lab.as('head', 'alice', `cd examples; timeout 500 ./check.sh ${name}`);
  t.deepEqual({ status, lines: stdout.trimEnd().split('\n') }, { status: 0, lines }, stderr);
}

test.serial('a POV-Ray picture that is rendered in strips equals the one that is rendered whole', (t) =>
  check(t, 'render', ['the strips equal the whole picture', 'several members took part']),
);

test.serial('flac encodes a directory without loss, names a broken file, and encodes nothing twice', (t) =>
  check(t, 'encode', [
    'status 3, 1 named',
    'same: music/B.WAV',
    'same: music/a.wav',
    "same: music/it's $(here).wav",
    'same: music/second disc/d.wav',
    'same: music/second disc/e.wav',
    'several members took part',
  ]),
);

test.serial('mpirun spreads the ranks of a program over the members', (t) =>
  check(t, 'mpi', [
    'pi is 3.141592654',
    'rank 0 of 3 is on job-head',
    'rank 1 of 3 is on job-n1',
    'rank 2 of 3 is on job-n2',
  ]),
);

test.serial('MPI ranks migrate while they exchange messages', (t) =>
  check(t, 'moved', [
    'moved from n1 to n2',
    'moved from head to n1',
    '4 ranks are running',
    '4 ranks got every message',
  ]),
);

testNothingLeftBehind(lab, ['n1', 'n2']);
