// A job that outgrows its node moves or is killed, and its neighbours and the node stay unharmed.
import test, { type ExecutionContext } from 'ava';
import { jobFile } from '../../helpers/jobs/job-scripts.ts';
import { lastSeq, movesAfter } from '../../helpers/lab/lab-events.ts';
import { labWithSmallNodes, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { jobsOf } from '../../helpers/policy/loops.ts';

const lab = labWithSmallNodes();
const asAlice = (text: string) => lab.as('head', 'alice', text);
const TWICE_THE_RAM_MB = 512;

test.serial.before(async () => {
  await lab.ok('copy', jobFile('hungry.c'), 'head:/home/alice/hungry.c');
  await asAlice('rm -f *.go *.full *.end; gcc -O1 -o hungry hungry.c');
});

/** Starts the fixture, and puts it on n1 before it grows. `--on` would keep it there. */
async function startOnN1(name: string, options: string, megabytes: number, processes = 0) {
  const ended = asAlice(`plumpos run ${options} ./hungry ${name} ${megabytes} ${processes}`);
  let result: Awaited<typeof ended> | undefined;
  void ended.then((value) => (result = value));
  const find = async () => {
    if (result !== undefined) throw new Error(`${name} has ended too early, with ${result.status}: ${result.stderr}`);
    return (await jobsOf(lab)).find(({ argv }) => argv[1] === name);
  };
  const job = await lab.until(find, (found) => found?.state === 'running');
  if (job?.host !== 'n1') await asAlice(`plumpos migrate ${job?.pid} n1`);
  await lab.until(find, (found) => found?.host === 'n1' && found.state === 'running');
  return { ended };
}

/**
 * Starts a job that cannot leave n1. Its memory is only taken by `fill`, because a node that is nearly full refuses to
 * start another job. `expectUnharmed` checks this job and the node.
 */
async function startNeighbour(t: ExecutionContext, name: string, megabytes: number) {
  const seq = await lastSeq(lab);
  const { ended } = await startOnN1(name, '--on n1', megabytes);
  return {
    async fill() {
      const filled = await asAlice(
        `touch ${name}.go; timeout 120 sh -c 'until [ -e ${name}.full ]; do sleep 0.5; done'`,
      );
      t.is(filled.status, 0, 'the neighbour gets its memory');
    },
    async expectUnharmed() {
      await asAlice(`touch ${name}.end`);
      t.like(await ended, { status: 0, stdout: 'intact\n' });
      t.false((await lab.events('head', seq)).some(({ type }) => type === 'member.dead'));
    },
  };
}

test.serial("a program that grows to twice its node's RAM moves once and ends with the right result", async (t) => {
  const neighbour = await startNeighbour(t, 'small', 8);
  const { ended } = await startOnN1('grower', '', TWICE_THE_RAM_MB);
  await neighbour.fill();
  await lab.on('head', 'plumpos', 'ctl', 'block');
  const seq = await lastSeq(lab);
  await asAlice('touch grower.go grower.end');
  const { status, stdout, stderr } = await ended;
  t.deepEqual([status, stdout], [0, 'intact\n'], stderr);
  const moves = (await movesAfter(lab, seq)).map(({ text }) => text.replace(/^job \d+ /, ''));
  t.deepEqual(moves, ['moved from n1 to head for memory']);
  await neighbour.expectUnharmed();
});

test.serial(
  'a job that may not move is killed instead of its larger neighbour, and the message says why',
  async (t) => {
    const neighbour = await startNeighbour(t, 'large', 28);
    const { ended } = await startOnN1('locked', '--on n1 --nomig', TWICE_THE_RAM_MB);
    await neighbour.fill();
    await asAlice('touch locked.go locked.end');
    const { status, stderr } = await ended;
    t.is(status, 137);
    t.regex(stderr, /its memory was used up, and the kernel killed it at \d+ MB on n1; it could not move: locked/);
    await neighbour.expectUnharmed();
  },
);

test.serial('a job that starts 4,000 sleeping processes harms neither its node nor its neighbour', async (t) => {
  const neighbour = await startNeighbour(t, 'bystander', 8);
  const { ended } = await startOnN1('crowd', '--on n1', 0, 4000);
  await neighbour.fill();
  await asAlice('touch crowd.go crowd.end');
  const { status, stderr } = await ended;
  t.is(status, 137);
  t.regex(stderr, /its memory was used up/);
  await neighbour.expectUnharmed();
});

testNothingLeftBehind(lab, ['n1', 'n2']);
