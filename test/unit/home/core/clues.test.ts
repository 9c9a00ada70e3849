// Tests what is predicted from a command's text.
import test from 'ava';
import { findClues } from '#runtime/home/core/clues.ts';

const cluesOf = (argv: string[], lines: string[] = [], env = ['HOME=/home/alice', 'OUT=/data/out']) =>
  findClues({ cwd: '/work', argv, env, lines });

test('appends are found in shell commands and in calls of open, with exported variables expanded', (t) => {
  const command = './sim 7 >>results 2>> "$OUT"; date | tee -a ~/log >>/dev/null; echo >>$unknown';
  t.deepEqual(cluesOf(['sh', '-c', command]).appends, ['/work/results', '/data/out', '/home/alice/log']);
  t.deepEqual(cluesOf(['python3'], ["with open('a.csv', 'a') as f, open('b.csv', 'w'):"]).appends, ['/work/a.csv']);
});

test('flock is found as a command or a call, but not as part of a name', (t) => {
  for (const argv of [
    ['flock', '9'],
    ['/usr/bin/flock', 'x'],
    ['sh', '-c', 'a;flock 9'],
    ['perl', '-e', 'flock(F, 2)'],
  ])
    t.true(cluesOf(argv).callsFlock, argv.join(' '));
  t.true(cluesOf(['python3'], ['  fcntl.flock(file, fcntl.LOCK_EX)']).callsFlock);
  t.false(cluesOf(['./flocking', 'flock.csv', '--flock-size=9']).callsFlock);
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
