// A room of 50 native members, whose head runs a large batch through faults.
import test from 'ava';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const JOBS = 2000;
const NODES = Array.from({ length: 49 }, (_, k) => `n${k + 1}`);
const KILLED = ['n3', 'n12', 'n21', 'n30', 'n45'];
const NUMBERS = Array.from({ length: JOBS }, (_, k) => k + 1);

const lab = new LabUnderTest();
const asAlice = (script: string) => lab.as('head', 'alice', script);
const countLines = async (file: string) => Number((await asAlice(`cat ${file} | wc -l`)).stdout);

test.before(() => lab.up(`${NODES.length}`, '--head', '--native', '--cpus', 'head=2'));
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial(
  'a batch gets every result exactly once while five members die and the network is cut in two',
  async (t) => {
    await lab.on('head', 'plumpos', 'ctl', 'set', 'lost-ttl', '15');
    const batch = asAlice(`seq ${JOBS} | plumpos batch --retries 5 --joblog log 'sleep 0.5; echo {}'`);
    const untilDone = (count: number) =>
      lab.until(
        () => countLines('log'),
        (lines) => lines > count,
        300,
      );
    await untilDone(400);
    await lab.ok('kill', ...KILLED);
    await untilDone(600);
    await lab.ok('cut', ['head', ...NODES.slice(0, 24)].join(), NODES.slice(24).join());
    await lab.until(
      () => lab.states('head'),
      (states) => NODES.slice(24).every((name) => states.includes(`${name} dead`)),
    );
    await lab.ok('mend');
    const { status, stdout, stderr } = await batch;
    t.is(status, 0, stderr);
    const results = stdout.trim().split('\n').map(Number);
    t.deepEqual(
      results.toSorted((a, b) => a - b),
      NUMBERS,
    );
    const hosts = (await asAlice('tail -n +2 log | cut -f 2 | sort -u')).stdout.trim().split('\n');
    t.deepEqual(
      NODES.filter((name) => !hosts.includes(name)),
      [],
    );
  },
);

test.serial('the members that are left find each other again', async (t) => {
  const expected = ['head', ...NODES].map((name) => `${name} ${KILLED.includes(name) ? 'dead' : 'alive'}`).toSorted();
  for (const name of ['head', 'n1', 'n49']) t.deepEqual(await lab.settle(name, expected), expected);
});
