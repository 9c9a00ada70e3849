// The kernel's limits on memory end a job as a whole, and its records name that cause.
import test from 'ava';
import type { HistoryEnd } from '#runtime/common/model/history.ts';
import type { JobView } from '#runtime/common/model/job/job.ts';
import { virtualLabForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const lab = virtualLabForJobs();
const asAlice = (text: string) => lab.as('head', 'alice', text);

const KILLED = (size: string) => new RegExp(`its memory was used up, and the kernel killed it at ${size} MB on n1`);

test.serial(
  'a job that exceeds --mem is killed on its host, and run, wait and the events name the cause',
  async (t) => {
    const job = 'plumpos run --on n1 --mem 48M tail /dev/zero & wait $!; echo $?; plumpos wait $! 2>&1; echo $?';
    const { stdout, stderr } = await asAlice(job);
    t.regex(stderr, KILLED('48'));
    t.regex(stdout, new RegExp(`^137\n.*${KILLED('48').source}\n137\n$`));
    t.like(
      (await lab.events('head')).filter(({ text }) => KILLED('48').test(text)),
      [{ type: 'job.killed' }],
    );
  },
);

test.serial(
  "a pipeline whose first program uses up its node's memory fails as a whole, and the node goes on",
  async (t) => {
    const batch = "plumpos batch --only n1 --joblog oom.log 'tail {} | gzip >/dev/null' ::: /dev/zero";
    const { stdout, stderr } = await asAlice(`${batch}; echo $?; cut -f7 oom.log; plumpos run --on n1 echo there`);
    t.is(stdout, '1\nExitval\n137\nthere\n', stderr);
    t.regex(stderr, KILLED('\\d+'));
  },
);

const lastEnded = async (count: number) =>
  (JSON.parse((await asAlice('plumpos history ended --json')).stdout) as HistoryEnd[]).slice(-count);

test.serial('a detached job at home that exceeds --mem is recorded with its cause and its peak', async (t) => {
  const { stdout, status } = await asAlice(
    'plumpos wait --json $(plumpos run --detach --home --mem 48M tail /dev/zero)',
  );
  const record = { status: 137, cause: 'memory', hosts: ['head'] };
  const { peakBytes = 0 } = JSON.parse(stdout) as JobView;
  t.like([status, JSON.parse(stdout), ...(await lastEnded(1))], [137, record, record]);
  t.true(peakBytes > 40e6 && peakBytes < 70e6, stdout);
});

test.serial("a file that a job reads through the cache is not in the job's peak", async (t) => {
  await asAlice(`head -c 100M /dev/zero >big; plumpos run --on n1 sh -c 'cat big >/dev/null; sleep 3'; rm big`);
  const [{ peakBytes = 0 } = {}] = await lastEnded(1);
  t.true(peakBytes > 0 && peakBytes < 30e6, `${peakBytes}`);
});

test.serial('batch --retries runs a job that a node has killed for memory on the larger head', async (t) => {
  // The head is busy, so the free nodes would get both tries. The lock keeps the first from migrating for memory.
  const { stdout, stderr } = await asAlice(`
    for i in 1 2; do loops="$loops $(plumpos run --detach --home --nomig sh -c 'while :; do :; done')"; done
    plumpos batch --retries 2 '[ -e go ] && exit; echo $$ >first; until [ -e go ]; do sleep 1; done; tail {}' ::: /dev/zero &
    until [ -s first ]; do sleep 1; done
    plumpos lock $(cat first) >&2; touch go
    wait $!; echo $?; plumpos history ended --json; kill $loops; rm go first`);
  const [status, json = '[]'] = stdout.split('\n');
  const [first, second] = (JSON.parse(json) as HistoryEnd[]).slice(-2);
  t.like([status, first, second?.hosts[0]], ['0', { cause: 'memory' }, 'head'], stderr);
  t.regex(first?.hosts.at(-1) ?? '', /^n[12]$/);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
