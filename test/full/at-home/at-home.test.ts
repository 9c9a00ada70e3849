// Programs that remote files or a job's lifetime could trip up give the same result as at home, or stay there.
import test from 'ava';
import { expectAsAtHome } from '../../helpers/as-at-home.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';

const lab = labForJobs();

test.serial('a background process migrates after its program has exited, and plumpos kill ends it', (t) =>
  expectAsAtHome(t, lab, 'background', ['status 4', 'ended']),
);

test.serial('open files of removed directories migrate, and leave no file behind', (t) =>
  expectAsAtHome(t, lab, 'deleted', ['first', 'second', 'removed', 'cleaned up']),
);

test.serial('a flock on a file holds after a migration, and one on a directory keeps the job at home', (t) =>
  expectAsAtHome(t, lab, 'locks', ['held', 'its flock on DIRECTORY would not hold on another member', 'held']),
);

test.serial('a file in /dev/shm or a FIFO on the command line keeps the job at home', (t) =>
  expectAsAtHome(t, lab, 'named', [
    'staged',
    'it is in the memory of this machine',
    'it uses fifo: a FIFO or socket connects only processes of one member',
    'through',
  ]),
);

testNothingLeftBehind(lab, ['n1', 'n2']);
