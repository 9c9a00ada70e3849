// A job takes its files and its selected member in /mfs along. Selecting one needs a capability that containers lack.
import test from 'ava';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { testNothingLeftBehind, untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { mfsFixture, runMfsScript } from '../../helpers/jobs/mfs-scripts.ts';

const lab = new LabUnderTest();

// The head runs Debian 12, so that the FUSE and CRIU of both releases take part.
test.before(async () => {
  await upForJobs(lab, ['n1', 'n2'], '--head-suite', 'bookworm');
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
  await untilAllCanMigrate(lab);
  await lab.on('head', 'sh', '-ec', 'mkdir -m 1777 /srv/shared; plumpos share /srv/shared');
});

test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('a job migrates with its open files, mappings, directory and selected member in /mfs', async (t) => {
  await lab.ok('copy', mfsFixture('trip.py'), 'head:/home/alice/trip.py');
  const { status, stdout, stderr } = await runMfsScript(lab, 'trip.sh');
  t.is(status, 0, stderr);
  // The columns are here, home, selected, lastexec and magic, and the lastexec of a new child.
  t.deepEqual(stdout.trim().split('\n'), [
    'head head n2 head head head',
    'n1 head n2 head n1 n1',
    'n2 head n2 head n1 n2',
    'head head n2 head n1 head',
    'copy whole, log whole, mapping whole, listing whole, directory whole',
  ]);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
