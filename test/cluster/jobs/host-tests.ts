import test from 'ava';
import type { HostedView } from '#runtime/model/job.ts';
import { settled } from '../../helpers/faulty-move/blows.ts';
import { disksForHome, migrate, onlyJob } from '../../helpers/jobs-room.ts';
import type { LabUnderTest } from '../../helpers/lab.ts';
import { leftOver } from '../../helpers/left-over.ts';

const FILL = `touch /root/filling
while [ -e /root/filling ]; do
	dd if=/dev/zero bs=4k >>/home/alice/disk/full 2>/dev/null
	sleep 0.2
done
rm /home/alice/disk/full`;

/** What members do as hosts, in a room of a head and the nodes n1 and n2. */
export function hostTests(lab: LabUnderTest): void {
  const asAlice = (text: string) => lab.as('head', 'alice', text);

  test.serial('plumpos all runs a command on every machine, and names it before each line', async (t) => {
    const { status, stdout, stderr } = await asAlice('plumpos all -- cat /proc/sys/kernel/random/boot_id');
    t.is(status, 0, stderr);
    const lines = stdout.trim().split('\n').toSorted();
    t.deepEqual(
      lines.map((line) => line.split(': ')[0]),
      ['head', 'n1', 'n2'],
    );
    t.is(new Set(lines.map((line) => line.split(': ')[1])).size, 3, stdout);
  });

  test.serial('a host tells whose its guest is, holds it to its limits, and home’s top shows it', async (t) => {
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

  test.serial('a host whose guest has lost its home ends it, also one with words that home has not got', async (t) => {
    await lab.answer('head', '/v1/ctl', { body: { orphanTtlSeconds: 10 } });
    const program = 'open F, q(>orphan); syswrite F, q(words) while sleep 1';
    const job = asAlice(`plumpos run --on n2 --lost-ttl 5s perl -e '${program}'`);
    await asAlice('until [ -e orphan ]; do sleep 0.2; done');
    await lab.answer('head', '/v1/ctl', { body: { orphanTtlSeconds: 900 } });
    await lab.ok('cut', 'n2');
    const left = await leftOver(lab, { nodes: ['n2'] });
    await lab.ok('mend');
    t.deepEqual(left, []);
    t.is((await job).status, 125);
    await settled(lab);
    t.deepEqual(await leftOver(lab, { home: 'head', nodes: [] }), []);
    t.is((await asAlice('plumpos run --on n2 hostname')).stdout, 'head\n', 'that home is welcome again');
  });

  fullDiskTests(lab);
}

const UNSAVED = /^plumpos run: not all that it wrote could be saved: No space left on device$/m;

function fullDiskTests(lab: LabUnderTest): void {
  const asAlice = (text: string) => lab.as('head', 'alice', text);

  test.serial('a program elsewhere for whose words the disk of home has no room ends with an error', async (t) => {
    await using _ = await fullDisk(lab);
    const { status, stderr } = await asAlice("plumpos run --on n1 -- sh -c 'echo words >disk/note'");
    t.regex(stderr, UNSAVED);
    t.is(status, 1);
  });

  test.serial('that home had no room for the words of a program is not forgotten when it moves', async (t) => {
    await using _ = await fullDisk(lab);
    const program = 'echo words >disk/note; touch wrote; until [ -e ends ]; do sleep 0.5; done';
    const job = asAlice(`plumpos run --on n1 -- sh -c '${program}'`);
    await asAlice('until [ -e wrote ]; do sleep 0.2; done');
    const { pid = 0 } = (await onlyJob(lab, 60)) ?? {};
    const [first, second] = [await migrate(lab, pid, 'n2'), await migrate(lab, pid, 'n2')];
    await asAlice('touch ends');
    const { status, stderr } = await job;
    t.regex(first.stderr, /what it wrote cannot be saved at home: No space left on device/);
    t.is(second.status, 0, second.stderr);
    t.regex(stderr, UNSAVED);
    t.is(status, 1);
  });
}

/** Alice's second disk has no room until this is disposed. */
async function fullDisk(lab: LabUnderTest): Promise<AsyncDisposable> {
  await disksForHome(lab);
  // Again and again: what others deleted there is free a while later, when home's server lets go of it.
  const filling = lab.on('head', 'sh', '-c', FILL);
  await lab.until(
    () => lab.as('head', 'alice', 'df --output=avail disk | tail -n 1'),
    ({ stdout }) => stdout.trim() === '0',
    60,
  );
  return {
    async [Symbol.asyncDispose]() {
      await lab.on('head', 'rm', '/root/filling');
      await filling;
    },
  };
}
