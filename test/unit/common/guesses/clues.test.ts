// Tests what is predicted from a command's text.
import test from 'ava';
import { findClues } from '#runtime/common/guesses/clues.ts';

const cluesOf = (argv: string[], lines: string[] = [], env = ['HOME=/home/alice', 'OUT=/data/out']) =>
  findClues({ cwd: '/work', argv, env, lines });

test('flock is found as a command and as a call, but not inside another word', (t) => {
  t.true(cluesOf(['sh', '-c', '/usr/bin/flock --nonblock "$OUT" true']).callsFlock);
  t.true(cluesOf(['python3', 'add.py'], ['fcntl.flock(fd, 2)']).callsFlock);
  t.false(cluesOf(['./flocking']).callsFlock);
});

test('a device number is found in a call and in a format, but not a standard deviation or another format', (t) => {
  const readsDevices = (line) => cluesOf(['./count'], [line]).readsDevices;
  for (const line of ['top = os.stat(".").st_dev', 'd=$(stat -c %d .)', "stat --format='%i %D' a"])
    t.true(readsDevices(line), line);
  for (const line of [
    'st_dev = sqrt(variance)',
    'printf "$(stat -c %s a) %d" 1',
    'vmstat -n 1 | printf %d',
    'stat -c %s log.$(date +%d)',
  ])
    t.false(readsDevices(line), line);
});

test('databases are found in options and scripts', (t) => {
  const clues = cluesOf(['tool', '--db=../a.sqlite'], ["connect('b.db').execute('PRAGMA journal_mode = WAL')"]);
  t.deepEqual([clues.databases, clues.asksForWal], [['/a.sqlite', '/work/b.db'], true]);
  t.false(cluesOf(['sqlite3', 'b.db', 'pragma journal_mode=delete']).asksForWal);
});

test('an entry of /dev/shm is found in an argument, a script or a variable', (t) => {
  t.deepEqual(cluesOf(['tool', '--in=/dev/shm/a/b', 'cat /dev/shm/c'], [], ['X=/dev/shm/d']).sharedMemory, [
    { path: '/dev/shm/a', isArgument: true },
    { path: '/dev/shm/c', isArgument: false },
    { path: '/dev/shm/d', isArgument: false },
  ]);
});
