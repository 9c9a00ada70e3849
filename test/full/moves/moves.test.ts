// Jobs of many kinds run on nodes and migrate between the members without noticing it.
import test from 'ava';
import { withMoves, withoutMoves } from '../../helpers/jobs/job-output.ts';
import { script } from '../../helpers/jobs/job-scripts.ts';
import { randomAddresses } from '../../helpers/lab/jobs-room.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const lab = labForJobs();
const asAlice = (text: string) => lab.as('head', 'alice', text);

test.serial(
  'awk, perl, python3, Node.js, threads and a process tree migrate from home to n1, n2 and back',
  async (t) => {
    await using _ = await randomAddresses(lab);
    const { status, stdout, stderr } = await asAlice(script('round-trip.sh'));
    t.is(status, 0, stderr);
    const lines = stdout.trim().split('\n');
    t.deepEqual(
      withoutMoves(lines),
      [
        'awk start',
        'awk whole',
        'status 5',
        'perl start',
        'perl whole',
        'status 6',
        'python start',
        'python whole',
        'status 7',
        'node start',
        'node whole',
        'status 8',
        'threads start',
        'threads whole',
        'status 9',
        'tree whole',
        'status 0',
      ],
      stderr,
    );
    for (const [from, to] of [
      ['head', 'n1'],
      ['n1', 'n2'],
      ['n2', 'head'],
    ])
      t.is(lines.filter((line) => line.includes(` moved from ${from} to ${to}: `)).length, 6, `${from} to ${to}`);
    const frozen = withMoves(lines).map((line) => Number(/CRIU froze it for (\d+) ms/.exec(line)?.[1]));
    t.true(
      frozen.every((ms) => ms > 0),
      `${frozen}`,
    );
  },
);

testNothingLeftBehind(lab, ['n1', 'n2']);
