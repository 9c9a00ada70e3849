// Tests what is predicted from a command's text.
import test from 'ava';
import { findClues } from '#runtime/common/guesses/clues.ts';

const cluesOf = (argv: string[], lines: string[] = [], env = ['HOME=/home/alice', 'OUT=/data/out']) =>
  findClues({ cwd: '/work', argv, env, lines });

test('the paths that flock locks are found behind its options, with exported variables expanded', (t) => {
  const command = 'flock -w 5 -x . true; /usr/bin/flock --nonblock "$OUT" true; flock ~/lock true; flock $unknown true';
  t.deepEqual(cluesOf(['sh', '-c', command]).locked, ['/work', '/data/out', '/home/alice/lock']);
  t.deepEqual(cluesOf(['./flocking', 'flock.csv', '--flock-size=9']).locked, []);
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
