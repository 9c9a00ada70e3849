// Migrates jobs that are frozen at awkward moments: in a fork or an exec, with exiting threads or with replaced files.
import test from 'ava';
import { inPython, script } from '../../helpers/job-scripts.ts';
import { LabUnderTest } from '../../helpers/lab.ts';

const MOVES = 12;

const lab = new LabUnderTest();

async function outputOf(command: string): Promise<string> {
  const { stdout, stderr } = await lab.as('head', 'alice', command);
  return `${stdout}${stderr}`;
}

test.before(async (t) => {
  await lab.up('2', '--head', '--native');
  t.is(await outputOf(`gcc -O1 -pthread -o restless -xc - <<'END'\n${script('restless.c')}END`), '');
});
test.after.always(() => lab[Symbol.asyncDispose]());

const ACTIVITIES = {
  'starts short-lived children, programs and threads': 'children exec threads',
  'uses vfork, leaves orphans and has children that exit or exec in a thread': 'spawn orphans threaded',
  'renames over and deletes its open files': 'files',
};

for (const [what, activities] of Object.entries(ACTIVITIES))
  test.serial(`every migration of a job that ${what} succeeds unnoticed`, async (t) => {
    const output = await outputOf(`python3 - ${MOVES} ${activities} <<'END'\n${script('restless.py')}END`);
    t.is(output, `checked\n${MOVES} moves, status 0\n`);
  });

test.serial('a job that leaves its home never gets a file that has taken the name of its open one', async (t) => {
  for (const delayMs of [0, 5, 10, 20, 40, 80]) {
    const { stdout, stderr } = await lab.as('head', 'alice', inPython('replace-while-stopped.py', delayMs));
    t.is(stdout, 'original\n', stderr);
  }
});
