// The processes of different jobs have different PIDs, whatever happens to the jobs and their members.
import test from 'ava';
import { killAgent } from '../../helpers/lab/agents.ts';
import { labForJobs, untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { CAN_RUN_NATIVE } from '../../helpers/lab/lab.ts';
import { pidsOfBatch, smallestGap, startForker, testPidRanges } from '../../helpers/jobs/pid-cases.ts';

const lab = labForJobs();

/** Covers a sysctl of a member with a read-only file that has this text. */
async function covered(member: string, name: string, text: string): Promise<AsyncDisposable> {
  const file = `/proc/sys/kernel/${name}`;
  await lab.on(
    member,
    'sh',
    '-ec',
    `echo ${text} >/tmp/${name}; mount --bind /tmp/${name} ${file}; mount -o remount,bind,ro ${file}`,
  );
  return { [Symbol.asyncDispose]: async () => void (await lab.on(member, 'umount', file)) };
}

test.serial("ranges lie below home's pid_max", async (t) => {
  await using _limit = await covered('head', 'pid_max', '32768');
  const pids = await pidsOfBatch(lab, 40);
  t.is(new Set(pids).size, 160);
  t.true(Math.max(...pids) < 32_768);
});

test.serial('jobs on a kernel that cannot set its PID counter still get different PIDs', async (t) => {
  await using _missing = await covered('n1', 'ns_last_pid', '0');
  // Another sandbox than that of the waiting lane opens the counter anew.
  const firstChildren = (await pidsOfBatch(lab, 10, '--only n1 --cores 1')).filter((_, index) => index % 4 === 1);
  t.is(new Set(firstChildren).size, 10);
  t.true(Math.max(...firstChildren) < 4096, 'the node has used its fallback');
});

testPidRanges(lab, CAN_RUN_NATIVE ? 2000 : 50);

test.serial('jobs at home show no PID twice, even across a restart of the agent', async (t) => {
  const before = await pidsOfBatch(lab, 20, '--only head');
  await lab.on('head', 'sh', '-c', killAgent(true));
  await lab.until(
    () => lab.exec('head', ['plumpos', 'ps']),
    ({ status }) => status === 0,
  );
  t.is(new Set([...before, ...(await pidsOfBatch(lab, 20, '--only head'))]).size, 160);
  await untilAllCanMigrate(lab);
});

test.serial('the counter continues after a checkpoint, and a resumed job gets a new range', async (t) => {
  await using job = await startForker(lab, 'resumed', 'plumpos run --on n1');
  const first = await job.nextPid();
  await job.sh(`plumpos checkpoint ${job.pid}`);
  t.is(await job.nextPid(), first + 1);
  const { id } = JSON.parse(await job.sh(`plumpos checkpoint ${job.pid} --stop --json`)) as { id: string };
  await job.sh(`setsid plumpos resume ${id} --on n2 >/dev/null 2>&1 &`);
  t.true(smallestGap([0, first, await job.nextPid()]) > 100);
});

test.serial('a retry gets a new range', async (t) => {
  await using job = await startForker(lab, 'retried', 'plumpos run --on n1,n2 --retries 1 --lost-ttl 10s');
  const first = await job.nextPid();
  const [{ host }] = JSON.parse(await job.sh('plumpos ps --json')) as [{ host: string }];
  await lab.ok('kill', host);
  t.true(smallestGap([0, first, await job.nextPid()]) > 100);
});
