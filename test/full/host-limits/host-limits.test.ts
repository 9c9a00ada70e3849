// Hosts enforce a guest's limits, follow home's disks, and report one that is full.
import test from 'ava';
import type { HostedView } from '#runtime/common/model/job/job.ts';
import { withoutMoves } from '../../helpers/jobs/job-output.ts';
import { script } from '../../helpers/jobs/job-scripts.ts';
import { disksForHome, migrate, onlyJob } from '../../helpers/lab/jobs-room.ts';
import { testNothingLeftBehind, virtualLabForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { untilCreated } from '../../helpers/lab/until-created.ts';

const lab = virtualLabForJobs();
const asAlice = (text: string) => lab.as('head', 'alice', text);

// Jobs in containers would all see the same boot ID.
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

const UNSAVED = /^plumpos run: .*\/home\/alice\/disk\/note.*No space left on device$/m;

/** Keeps alice's second disk full until the result is disposed. */
async function fullDisk(): Promise<AsyncDisposable> {
  await disksForHome(lab);
  await asAlice('dd if=/dev/zero bs=64k of=disk/full; sync disk/full; dd if=/dev/zero bs=1k >>disk/full');
  return { [Symbol.asyncDispose]: async () => void (await asAlice('rm disk/full')) };
}

test.serial(
  "a job whose write failed on home's full disk ends with 1 also after a move, unlike its neighbour",
  async (t) => {
    await using _ = await fullDisk();
    const wait = 'until [ -e ends ]; do sleep 0.5; done';
    const job = asAlice(`plumpos run --on n1 -- sh -c 'echo words >disk/note; ${wait}; touch done; true'`);
    await untilCreated(lab, 'disk/note', job);
    const { pid = 0 } = (await onlyJob(lab, 60)) ?? {};
    const other = await asAlice("plumpos run --on n1 -- sh -c 'echo words >elsewhere'");
    const move = await migrate(lab, pid, 'n2');
    await asAlice('touch ends');
    const { status, stderr } = await job;
    t.deepEqual([other.status, other.stderr], [0, '']);
    t.is(move.status, 0, move.stderr);
    t.not((await asAlice('ls done')).status, 0);
    t.regex(stderr, UNSAVED);
    t.is(status, 1);
  },
);

test.serial('a host that has rested sees the new files at the top of a FAT stick', async (t) => {
  // A boot sector for 1 MB with two FATs of 6 sectors.
  const format = `import struct, sys
boot = b'\\xeb<\\x90mkfs.fat' + struct.pack('<HBHBHHBHHH', 512, 1, 1, 2, 512, 2048, 0xf8, 6, 32, 2)
fat = b'\\xf8\\xff\\xff'.ljust(3072, b'\\0')
sys.stdout.buffer.write((boot.ljust(510, b'\\0') + b'\\x55\\xaa' + 2 * fat).ljust(1 << 20, b'\\0'))`;
  const mount = 'modprobe loop; mkdir /stick; mount -o loop,uid=alice /root/fat /stick; plumpos ctl set linger 1';
  await lab.on('head', 'sh', '-ec', `python3 -c "$0" >/root/fat; ${mount}`, format);
  t.teardown(() => lab.on('head', 'sh', '-c', 'plumpos ctl set linger 30; umount -l /stick'));
  const list = async () => (await asAlice("plumpos run --on n1 -- sh -c 'echo /stick/*.csv'")).stdout;
  await asAlice('touch /stick/a.csv');
  t.is(await list(), '/stick/a.csv\n');
  await asAlice('sleep 10; touch /stick/b.csv');
  t.is(await list(), '/stick/a.csv /stick/b.csv\n');
});

test.serial("a migrating job keeps its files on home's other disks and tmpfs mounts", async (t) => {
  await disksForHome(lab);
  const { status, stdout, stderr } = await lab.exec('head', ['sh', '-c', script('mounts.sh')]);
  t.is(status, 0, `${stdout}${stderr}`);
  t.deepEqual(
    withoutMoves(stdout.trim().split('\n')),
    [
      'foreign takes nothing before',
      'hers',
      'stick written out',
      'stick needs its folder no more',
      'foreign takes nothing after',
      ...['disk', 'tree', 'mémoire'].map((name) => `${name} is a file system of its own`),
      'status 1',
      ...['disk', 'tree', 'tree/sub', 'mémoire'].map((name) => `${name} whole`),
    ],
    stderr,
  );
  t.regex(stderr, /the job fails, because it used \/home\/alice\/foreign, a mount that it does not get/);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
