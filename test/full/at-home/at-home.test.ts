// Programs that remote files or a job's lifetime could trip up give the same result as at home, or stay there.
import test from 'ava';
import { expectAsAtHome } from '../../helpers/jobs/as-at-home.ts';
import { testFilesAsAtHome } from '../../helpers/jobs/kernel-cases.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const lab = labForJobs();

testFilesAsAtHome(lab);

test.serial('a file in /dev/shm or a FIFO on the command line keeps the job at home', (t) =>
  expectAsAtHome(t, lab, 'named', [
    'staged',
    'it is in the memory of this machine',
    'it uses fifo: a FIFO or socket connects only processes of one member',
    'through',
  ]),
);

test.serial('a job that has moved can open its pipes by name', async (t) => {
  const job = 'touch piped; until [ -e unpiped ]; do sleep 0.2; done; cat /dev/stdin >/dev/stdout';
  const script = `echo through | plumpos run --iojob --home sh -c '${job}' | cat & until [ -e piped ]; do sleep 0.2; done
    plumpos migrate $(plumpos ps | awk 'NR == 2 { print $1 }') n1 >/dev/null; plumpos ps | awk 'NR == 2 { print $2 }'
    touch unpiped; wait`;
  t.like(await lab.as('head', 'alice', script), { stdout: 'n1\nthrough\n', stderr: '' });
});

testNothingLeftBehind(lab, ['n1', 'n2']);
