// The basic tests of jobs that need no boot and no pre-copy. As root they run in the native lab, which is much faster.
import test, { type ExecutionContext } from 'ava';
import { expectAsAtHome } from './as-at-home.ts';
import { withoutMoves } from './job-output.ts';
import { script } from './job-scripts.ts';
import type { LabUnderTest } from '../lab/lab.ts';
import { giveAlice } from './migration-checks.ts';

const WAL = 'a SQLite database in WAL mode works on only one member at a time';

/** Adds the tests. No job may have run on n1 before them. */
export function testJobBasics(lab: LabUnderTest): void {
  const asAlice = (text: string) => lab.as('head', 'alice', text);

  test.serial("a home's first jobs on a node all start when they arrive at the same time", async (t) => {
    const { stdout, stderr } = await asAlice('for i in 1 2 3 4; do plumpos run --on n1 echo there & done; wait');
    t.is(stdout, 'there\n'.repeat(4), stderr);
  });

  test.serial("root's jobs stay at home, and --on another member is refused", async (t) => {
    const away = await lab.exec('head', ['plumpos', 'run', '--on', 'n2', '--', 'id']);
    t.is(away.status, 125);
    t.is(away.stderr, "plumpos run: root's programs stay at home (runuser -u NAME -- plumpos run …)\n");
    t.is(await lab.on('head', 'plumpos', 'run', '--', 'id', '-u'), '0');
  });

  test.serial(
    'a batch runs on several members through the queue, and its results are whole and in order',
    async (t) => {
      await giveAlice(lab, 'batch.sh');
      const { stdout, stderr } = await asAlice('sh batch.sh');
      t.regex(stdout, /^1000000 2000000 3000000 4000000 5000000 6000000\nmembers: [23]\n$/, stderr);
    },
  );

  test.serial('make on a node runs in parallel with the tokens of a make at home', (t) =>
    expectAsAtHome(t, lab, 'jobserver', ['status 0']),
  );

  test.serial('appends from two members and from home keep every line', (t) =>
    expectAsAtHome(t, lab, 'appends', ['900']),
  );

  test.serial('jobs with one WAL database run on one member, or wait for each other', (t) =>
    expectAsAtHome(t, lab, 'databases', [
      `second: 0 plumpos run: the job runs on n1, where named.db is open: ${WAL}`,
      'first: 0 ok 40',
      'second: 0 ',
      'first: 0 ok 40',
    ]),
  );
}

/** Starts kinds.py on the first member, migrates it to each of the others, and expects its resources to be unchanged. */
export async function expectKindsAfterMoves(t: ExecutionContext, lab: LabUnderTest, members: readonly string[]) {
  await giveAlice(lab, 'kinds.py');
  const { status, stdout, stderr } = await lab.as(
    'head',
    'alice',
    `set -- ${members.join(' ')}\n${script('kinds.sh')}`,
  );
  t.is(status, 0, `${stdout}${stderr}`);
  const lines = stdout.trim().split('\n');
  t.deepEqual(withoutMoves(lines), ['holds 22', ...members.map((_, round) => `looked ${round}`)], stderr);
  t.is(lines.length, 2 * members.length, 'one line for each move');
}
