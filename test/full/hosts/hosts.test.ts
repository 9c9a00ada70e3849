// Hosts enforce limits, clean up after lost homes and report a full disk, and root on a host gains nothing at home.
import test from 'ava';
import type { HostedView } from '#runtime/model/job.ts';
import { settled } from '../../helpers/faulty-move/blows.ts';
import { COUNTER, expectedCounterOutput } from '../../helpers/job-output.ts';
import { jobFile, script } from '../../helpers/job-scripts.ts';
import { disksForHome, migrate, onlyJob } from '../../helpers/jobs-room.ts';
import type { Ended } from '../../helpers/lab.ts';
import { labWithDisks, testDisksUnchanged, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';
import { leftOver } from '../../helpers/left-over.ts';

const { lab, disks } = labWithDisks();
const asAlice = (text: string) => lab.as('head', 'alice', text);

/** Waits until the job has created the file. @throws with the job's stderr if the job ends first, and on timeout */
async function untilCreated(file: string, job: Promise<Ended>, seconds?: number): Promise<void> {
  let end: Ended | undefined;
  // The test itself awaits the job, and reports a rejection.
  job.then((result) => (end = result)).catch(() => {});
  const exists = async () => {
    if (end !== undefined) throw new Error(`the job ended early with ${end.status}: ${end.stderr}`);
    return (await asAlice(`test -e ${file}`)).status === 0;
  };
  await lab.until(exists, Boolean, seconds);
}

test.serial('plumpos all runs a command on every member and prefixes each line with its name', async (t) => {
  const { status, stdout, stderr } = await asAlice('plumpos all -- cat /proc/sys/kernel/random/boot_id');
  t.is(status, 0, stderr);
  const lines = stdout.trim().split('\n').toSorted();
  t.deepEqual(
    lines.map((line) => line.split(': ')[0]),
    ['head', 'n1', 'n2'],
  );
  t.is(new Set(lines.map((line) => line.split(': ')[1])).size, 3, stdout);
});

test.serial("a host lists its guest's owner and enforces its limits, and top at home shows the job", async (t) => {
  const job = asAlice('plumpos run --on n1 --cpu 1 sleep 1000');
  const { pid = 0, id } = (await onlyJob(lab, 60)) ?? {};
  const [guest] = JSON.parse(await lab.on('n1', 'plumpos', 'ps', '--guests', '--json')) as HostedView[];
  t.deepEqual([guest?.home, guest?.uid, guest?.command], ['head', 1000, 'sleep 1000']);
  const limits = `cd /sys/fs/cgroup/plumpos-jobs/${id}-*; cat cpu.max pids.max`;
  t.is(await lab.on('n1', 'sh', '-c', limits), '100000 100000\n4096');
  t.regex((await asAlice('plumpos top')).stdout, new RegExp(`^${pid} +n1 +running .* sleep 1000$`, 'm'));
  await asAlice(`plumpos kill ${pid}`);
  t.is((await job).status, 143);
});

test.serial('a host kills a guest whose home is lost, even when the guest has unsaved writes', async (t) => {
  await lab.answer('head', '/v1/ctl', { body: { orphanTtlSeconds: 10 } });
  const program = 'open F, q(>orphan); syswrite F, q(words) while sleep 1';
  const job = asAlice(`plumpos run --on n2 --lost-ttl 5s perl -e '${program}'`);
  try {
    await untilCreated('orphan', job);
  } finally {
    await lab.answer('head', '/v1/ctl', { body: { orphanTtlSeconds: 900 } });
  }
  await lab.ok('cut', 'n2');
  const left = await leftOver(lab, { nodes: ['n2'] });
  await lab.ok('mend');
  t.deepEqual(left, []);
  t.is((await job).status, 125);
  await settled(lab);
  t.deepEqual(await leftOver(lab, { home: 'head', nodes: [] }), []);
  t.is((await asAlice('plumpos run --on n2 hostname')).stdout, 'head\n', 'the host accepts jobs from that home again');
});

const UNSAVED = /^plumpos run: .*\/home\/alice\/disk\/note.*No space left on device$/m;

/** Keeps alice's second disk full until the result is disposed. */
async function fullDisk(): Promise<AsyncDisposable> {
  await disksForHome(lab);
  await asAlice('dd if=/dev/zero bs=64k of=disk/full; sync disk/full; dd if=/dev/zero bs=1k >>disk/full');
  return { [Symbol.asyncDispose]: async () => void (await asAlice('rm disk/full')) };
}

test.serial(
  "a job whose write failed on home's full disk ends with 1 and does not move, unlike its neighbour",
  async (t) => {
    await using _ = await fullDisk();
    const wait = 'until [ -e ends ]; do sleep 0.5; done';
    const job = asAlice(`plumpos run --on n1 -- sh -c 'echo words >disk/note; touch wrote; ${wait}'`);
    await untilCreated('wrote', job);
    const { pid = 0 } = (await onlyJob(lab, 60)) ?? {};
    const other = await asAlice("plumpos run --on n1 -- sh -c 'echo words >elsewhere'");
    const move = await migrate(lab, pid, 'n2');
    await asAlice('touch ends');
    const { status, stderr } = await job;
    t.deepEqual([other.status, other.stderr], [0, '']);
    t.regex(move.stderr, /its home has refused a write/);
    t.regex(stderr, UNSAVED);
    t.is(status, 1);
  },
);

test.serial(
  "root on a node has only the job owner's rights at home, and none after home fences the node",
  async (t) => {
    await asAlice('echo mine >own; echo unread >unread');
    await lab.on(
      'head',
      'sh',
      '-c',
      'umask 077; echo his >/home/bob/secret; chown bob: /home/bob/secret; chmod 700 /home/bob',
    );
    const job = asAlice('plumpos run --on n1 --lost-ttl 5s sleep 1000');
    t.is((await onlyJob(lab, 60))?.host, 'n1');
    t.is(await lab.on('n1', 'sh', '-c', script('rogue.sh')), 'mine\nnothing more');
    await lab.ok('cut', 'n1');
    t.is((await job).status, 125);
    await lab.ok('mend');
    await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
    t.is(await lab.on('n1', 'sh', '-c', `GONE=1; ${script('rogue.sh')}`), 'nothing more');
    t.deepEqual(await leftOver(lab, { home: 'head', nodes: ['n1'] }), []);
    t.is((await asAlice('cat own')).stdout, 'mine\n');
  },
);

test.serial("a symbolic link swapped in before a migration does not reach the target's own files", async (t) => {
  await lab.ok('copy', jobFile('led-away.py'), 'head:/home/alice/led-away.py');
  const changed = () => lab.on('n1', 'stat', '-c', '%z', '/etc');
  const before = await changed();
  const job = asAlice('rm -rf led held stop; plumpos run --home python3 led-away.py');
  const { pid = 0 } = (await onlyJob(lab, 60)) ?? {};
  await untilCreated('held', job, 60);
  await asAlice('rmdir led; ln -s /proc/1/root/etc led');
  const { stderr } = await migrate(lab, pid, 'n1');
  t.is(await changed(), before, stderr);
  await asAlice('rm led; touch stop');
  t.is((await job).stdout, 'mine\n');
});

testNothingLeftBehind(lab, ['n1', 'n2']);

test.serial('the power button of a node migrates its guests away first', async (t) => {
  const job = asAlice(`rm -f over; plumpos run --home -- ${COUNTER}`);
  t.is((await onlyJob(lab, 60))?.host, 'head');
  t.regex((await asAlice(`plumpos migrate ${(await onlyJob(lab, 60))?.pid} n2`)).stdout, / moved from head to n2: /);
  await lab.ok('off', 'n2');
  await asAlice('touch over');
  const { status, stdout, stderr } = await job;
  t.is(stdout, expectedCounterOutput(stdout), stderr);
  t.is(status, 9, stderr);
});

testDisksUnchanged(disks);
