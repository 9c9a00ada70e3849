// Migrates jobs that are frozen at awkward moments: in a fork or an exec, with exiting threads or with replaced files.
import path from 'node:path';
import test from 'ava';
import { inPython, script } from '../../helpers/jobs/job-scripts.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const MOVES = 12;
const KILL_CRIU = path.resolve(import.meta.dirname, '../../fixtures/soak/kill-criu.sh');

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

test.serial('a job whose dumping CRIU is killed ends with 125, or goes on unharmed and migrates again', async (t) => {
  await lab.ok('copy', KILL_CRIU, 'n1:/tmp/kill-criu.sh');
  const outcomes = new Set<string>();
  for (let delayMs = 2; delayMs < 40; delayMs += 2) {
    const killer = lab.exec('n1', ['sh', '/tmp/kill-criu.sh', 'dump', `${delayMs / 1000}`, '30', '/tmp/ready']);
    const output = await outputOf(`cd "$(mktemp -d -p .)"
      plumpos run --on n1 ../restless threads >out 2>/dev/null </dev/null &
      until [ -s out ] && plumpos ps | grep -q "^ *$! .* running "; do sleep 0.05; done
      plumpos migrate $! n2 >said 2>&1 || plumpos migrate $! n2 >>said 2>&1; moved=$?
      touch stop; wait $!; status=$?
      [ $status = 125 ] && echo lost || echo "moved $moved, status $status, $(tail -n 1 out)"
      [ $status = 125 ] || [ $moved = 0 ] || cat said`);
    if ((await killer).status === 0) outcomes.add(output.trim());
  }
  outcomes.delete('lost');
  t.deepEqual([...outcomes], ['moved 0, status 0, checked']);
});

test.serial('a job that leaves its home never gets a file that has taken the name of its open one', async (t) => {
  for (const delayMs of [0, 5, 10, 20, 40, 80]) {
    const { stdout, stderr } = await lab.as('head', 'alice', inPython('replace-while-stopped.py', delayMs));
    t.is(stdout, 'original\n', stderr);
  }
});
