// Users whose home directories are on NFS, FUSE, an automounter or a btrfs subvolume run and migrate jobs.
import test, { type ExecutionContext } from 'ava';
import { jobFile } from '../../helpers/jobs/job-scripts.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';

const USES_HOME = ['mine', 'moved', 'held', 'first', 'second'];
const lab = new LabUnderTest();

test.before(async () => {
  await upForJobs(lab, ['n1']);
  await lab.ok('copy', jobFile('homes.sh'), 'head:/root/homes.sh');
});
test.after.always(() => lab[Symbol.asyncDispose]());

async function expectLines(t: ExecutionContext, name: string, lines: readonly string[]): Promise<void> {
  const { stdout, stderr } = await lab.exec('head', ['timeout', '300', 'bash', '/root/homes.sh', name]);
  t.deepEqual(stdout.trimEnd().split('\n'), lines, stderr);
}

test.serial('a home on FUSE is served, and another FUSE mount only as the working directory or once listed', (t) =>
  expectLines(t, 'fuse', [
    ...USES_HOME,
    'missing',
    'failed',
    'listed',
    '/mnt/other',
    'listed',
    'your list is empty',
    'missing',
    'failed',
  ]),
);

test.serial('a home on NFS is served', (t) => expectLines(t, 'nfs', USES_HOME));

test.serial('an automounted home is served, and a user of a directory service has her name and 21 groups', (t) =>
  expectLines(t, 'autofs', [
    'mounted',
    ...USES_HOME,
    'autofs',
    'plumpos mounts --add /auto/data',
    'autofs',
    '21',
    'team7020',
    'for the last group',
  ]),
);

test.serial('a home on a btrfs subvolume is served', (t) => expectLines(t, 'btrfs', [...USES_HOME, 'one']));
