// A job's checkpoint outlives a power cut of its home.
import test from 'ava';
import { checkpointSteps } from '../../helpers/policy/checkpoint-steps.ts';
import { untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { aliceRuns } from '../../helpers/jobs/migration-checks.ts';

const lab = new LabUnderTest();
const { install, save } = checkpointSteps(lab);
const alice = (command: string) => aliceRuns(lab, command);

test.before(async () => {
  await lab.up('0', '--head');
  await install();
  await alice('gcc -O1 -o steps steps.c');
  await untilAllCanMigrate(lab);
});
test.after.always(() => lab[Symbol.asyncDispose]());

/** A lab's head runs from RAM, so an archive stands in for its disk. */
async function powerCycleHead(...kept: string[]): Promise<void> {
  await lab.on('head', 'tar', '-C', '/', '-czf', '/tmp/disk.tgz', ...kept);
  await lab.ok('copy', 'head:/tmp/disk.tgz', lab.file('disk.tgz'));
  await lab.ok('kill', 'head');
  await lab.ok('start', 'head');
  await lab.ok('copy', lab.file('disk.tgz'), 'head:/tmp/disk.tgz');
  await lab.on('head', 'sh', '-c', 'tar -C / -xzf /tmp/disk.tgz && systemctl restart plumpos');
}

/** The job's files are on a file system of their own, because a copy from an archive would be another file. */
const mountKept = () =>
  lab.on(
    'head',
    'sh',
    '-ec',
    'modprobe loop; mkdir /home/alice/kept; mount -o loop /root/kept /home/alice/kept; chown alice: /home/alice/kept',
  );

test.serial('a job outlives a reboot of its home, and goes on in its output file', async (t) => {
  await lab.on('head', 'mke2fs', '-q', '-t', 'ext4', '/root/kept', '16M');
  await mountKept();
  // The program stops halfway until the file `open` exists.
  const program = '{ seq 150; until [ -e open ]; do sleep 1; done; seq 151 300; } | kept/steps 8 >kept/result';
  await alice(`cp steps kept; : >kept/result; plumpos run --home --detach sh -c '${program}' 2>&1 | cat >pid`);
  await alice("timeout 100 sh -c 'until [ $(wc -l <kept/result) = 150 ]; do sleep 1; done'");
  const { id } = await save();
  await powerCycleHead('var/lib/plumpos/checkpoints', 'var/lib/plumpos/undo', 'root/kept');
  await mountKept();
  await alice(`touch open; timeout 200 plumpos resume ${id} </dev/null`);
  t.is(await alice('seq 300 | kept/steps 8 | cmp - kept/result && echo same'), 'same');
});
