// A resumed batch runs only the jobs that its log lacks, wherever they are in the lists, and has that log to itself.
import test from 'ava';
import { LocalBatch } from '../../../../helpers/tools/local-batch.ts';

const local = await LocalBatch.open();
test.after.always(() => local[Symbol.dispose]());

const resume = (words, option = '--resume') => `batch -k --joblog log ${option} ${words} | xargs`;
const drop = (seq) => `sed -i '/^${seq}\t/d' log`;
const lines = async (...commands) => (await local.sh(commands.join('; '))).stdout.split('\n').slice(0, -1);

test.serial('a further seed runs only its own jobs, with new numbers', async (t) => {
  const grid = (seeds) => resume(`'echo {1}{2}=$PARALLEL_SEQ' ::: a b ::: ${seeds}`);
  t.deepEqual(await lines(grid('1 2'), grid('1 2 3'), grid('0 1 2 3'), grid('3 2 1 0')), [
    'a1=1 a2=2 b1=3 b2=4',
    'a3=5 b3=6',
    'a0=7 b0=8',
    '',
  ]);
});

test.serial('a job with {#} keeps its number for a repeat, also if an argument equals that', async (t) => {
  const run = (list) => resume(`'echo {}={#}; [ -e fixed ]' ::: ${list}`, '--resume-failed');
  t.deepEqual(await lines(run('x 2 1'), 'touch fixed', run('new 1 x 3 2')), ['x=1 2=2 1=3', 'new=4 1=3 x=1 3=5 2=2']);
});

test.serial('an interrupted job keeps its number in the same lists, and gives it to no inserted job', async (t) => {
  const run = (list) => resume(`echo {}={#} ::: ${list}`);
  t.deepEqual(await lines(run('a b c'), drop(1), run('a b c'), drop(1), run('new a b c')), [
    'a=1 b=2 c=3',
    'a=1',
    'new=4 a=5',
  ]);
});

test.serial('jobs with one command are counted, and keep their numbers', async (t) => {
  const run = (list) => resume(`'echo {}=$PARALLEL_SEQ' ::: ${list}`);
  t.deepEqual(await lines(run('a a b'), drop(1), run('a a b'), run('b a a a b')), ['a=1 a=2 b=3', 'a=1', 'a=4 b=5']);
});

test.serial('an edited command, a changed argument and a doubtful directory are refused before any job', async (t) => {
  for (const [first, second, message] of [
    ['echo ::: a b', 'echo -n ::: a b c', /job 1 in log is not a job of this batch/],
    ['echo ::: a b', 'echo ::: new a c', /job 2 in log is not a job of this batch/],
    ['echo {1} ::: a b ::: 1', '--tag echo {1} ::: a b ::: 0 1', /which of several jobs/],
    ['--tag echo {#} ::: a', 'echo {#} ::: a', /keep the command, the tag/],
    ['--results r echo {#} ::: b c', '--results r echo {#} ::: a b c', /job 1 has its results in r\/1\/b, but now/],
    ['--results r echo {#} ::: b', '--results r echo {#} ::: a b', /job 1 has its results in r\/1\/b, but now/],
  ]) {
    const outcome = await local.sh(`${resume(first)} >/dev/null; cp log old; ${resume(second)}; cmp log old`);
    t.like(outcome, { status: 0, stdout: '\n' });
    t.regex(outcome.stderr, message);
  }
});

test.serial('replicates with --results can grow, and go on after an interruption', async (t) => {
  const run = (lists) => resume(`--results r echo {1} {#} ::: ${lists}`);
  const grown = run('x a ::: 1 2 3');
  const seen = await lines(run('a ::: 1 2'), grown, drop(6), grown, 'cat r/1/*/2/*/stdout | xargs');
  t.is(seen.at(-1), 'a 1 a 2 a 6 x 3 x 4 x 5');
});

test.serial('tagged replicates can grow anywhere, and go on after an interruption', async (t) => {
  for (const [option, command] of [
    ['--tag', 'echo {#}'],
    ['--tagstring {1}', "'echo $PARALLEL_SEQ; : {/}'"],
  ]) {
    const run = (list: string) => resume(`${option} ${command} ::: ${list}`);
    const grown = run('0/x 1/x 2/x');
    t.deepEqual(await lines(run('1/x 2/x'), grown, drop(3), grown, grown), ['1/x 1 2/x 2', '0/x 3', '0/x 3', '']);
  }
});

test.serial('the log has a tag only if the command omits an argument, and a log without tags resumes', async (t) => {
  const logged = (words: string) => `batch --joblog log ${words} ::: a ::: 1 >/dev/null; tail -n 1 log | cut -f 9`;
  const forms = ['--tag echo {1}', '--tag echo {2} {1}', '--tag echo', 'echo {1}'];
  t.deepEqual(await lines(...forms.map(logged), resume('--tag echo {1} ::: a ::: 1 2')), [
    'echo a # tag: a 1',
    'echo 1 a',
    'echo a 1',
    'echo a',
    'a 2 a',
  ]);
});

test.serial('a second batch is refused before it changes the log, and a job does not keep the lock', async (t) => {
  const job = `'[ {} = 1 ] || { touch up; until [ -e go ]; do sleep 0.05; done; }; sleep 3 >/dev/null 2>&1 &'`;
  const { stdout, stderr } = await local.sh(`batch -j1 --joblog log ${job} ::: 1 2 &
    until [ -e up ] && grep -q ^1 log; do sleep 0.05; done; ln -s log link; cp log old
    batch --joblog link echo ::: 3; echo $?; cmp log old; touch go; wait; batch --joblog log echo ::: 4`);
  t.regex(stdout, /^[1-9]\d*\n4\n$/);
  t.regex(stderr, /^plumpos: another batch is using the job log link/);
});
