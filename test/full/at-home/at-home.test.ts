// Programs that remote files or a job's lifetime could trip up give the same result as at home, or stay there.
import test from 'ava';
import { expectAsAtHome } from '../../helpers/as-at-home.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab-fixtures.ts';

const { lab } = labForJobs();
const WAL = 'a SQLite database in WAL mode works on only one member at a time';

test.serial('a background process migrates after its program has exited, and plumpos kill ends it', (t) =>
  expectAsAtHome(t, lab, 'background', ['status 4', 'ended']),
);

test.serial('make on a node runs in parallel with the tokens of a make at home', (t) =>
  expectAsAtHome(t, lab, 'jobserver', ['status 0']),
);

test.serial('open files of removed directories migrate, and leave no file behind', (t) =>
  expectAsAtHome(t, lab, 'deleted', ['first', 'second', 'removed', 'cleaned up']),
);

test.serial('a flock on a file holds after a migration, and one on a directory keeps the job at home', (t) =>
  expectAsAtHome(t, lab, 'locks', ['held', 'its flock on DIRECTORY would not hold on another member', 'held']),
);

test.serial('appends from two members and from home keep every line', (t) =>
  expectAsAtHome(t, lab, 'appends', ['900']),
);

test.serial('jobs with one WAL database run on one member, or wait for each other', (t) =>
  expectAsAtHome(t, lab, 'databases', [
    `second: 0 plumpos run: the job runs on n1, where named.db is open: ${WAL}`,
    'first: 0 ok 40',
    'second: 0 ',
    'first: 0 ok 40',
  ]),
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
