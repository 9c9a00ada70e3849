// Programs that remote files or a job's lifetime could trip up give the same result as at home, or stay there.
import test from 'ava';
import { expectAsAtHome } from '../../helpers/as-at-home.ts';
import { testFilesAsAtHome } from '../../helpers/kernel-cases.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';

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

testNothingLeftBehind(lab, ['n1', 'n2']);
