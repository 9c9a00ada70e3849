// Tests the options of a batch whose jobs are local processes. test/fuzz/batch.test.ts has those that GNU parallel can check.
import test from 'ava';
import { LocalBatch } from '../../../../helpers/tools/local-batch.ts';

const local = await LocalBatch.open();
test.after.always(() => local[Symbol.dispose]());

const until = (condition: string) => `until ${condition}; do sleep 0.05; done`;

test('invalid options are refused before any job runs or file is written', async (t) => {
  const cases: [string, RegExp][] = [
    ['-j 1.5', /--jobs takes a number/],
    ['--timeout 200%', /--timeout takes a time/],
    ['--halt now', /--halt takes/],
    ['--checkpoint 5s', /--checkpoint takes a time of 10s or more/],
    ['--results out.csv', /--results takes a directory/],
    ['--pipe', /--pipe reads stdin and takes no lists/],
  ];
  for (const [options, message] of cases) {
    const { status, stderr, files } = await local.sh(`batch --joblog log ${options} touch ::: a`);
    t.deepEqual([status, files], [2, {}]);
    t.regex(stderr, message);
  }
});

test('-j takes 0 and shares of the CPUs', async (t) => {
  // Each job waits until all have started.
  const all = (jobs: string, count: string) =>
    `mkdir d; seq ${count} | batch -j${jobs} 'touch d/{}; ${until(`[ $(ls d | wc -l) = '${count}' ]`)}; echo {%}' | sort -n | tail -n 1; rm -r d`;
  const { stdout } = await local.sh(
    `nproc; ${all('200%', '$((2 * $(nproc)))')}; ${all('0', '7')}; seq 3 | batch -j1% echo {%}`,
  );
  const cpus = Number.parseInt(stdout, 10);
  t.is(stdout, `${cpus}\n${2 * cpus}\n7\n1\n1\n1\n`);
});

test('--halt now ends the other jobs with their children, and --halt soon lets them finish', async (t) => {
  const first = `[ {} != 1 ] || { ${until('[ -e started ]')}; exit 7; }`;
  const now =
    await local.sh(`batch -j2 --halt now,fail=1 '${first}; flock lock sh -c "touch started; sleep 1000"' ::: 1 2 3
    echo $?; flock lock true`);
  t.is(now.stdout, '1\n');
  t.regex(now.stderr, /^plumpos batch: halted after job 1\n.*1 of 1 jobs failed/);
  const second = `touch started; ${until('grep -q ^1 log')}; echo {}`;
  t.like(await local.sh(`batch -j2 --joblog log --halt soon,fail=25% '${first}; ${second}' ::: 1 2 3 4`), {
    status: 3,
    stdout: '2\n',
  });
  t.like(await local.sh("batch -j1 --halt now,success=1 'echo {}; exit {}' ::: 3 0 4"), {
    status: 0,
    stdout: '3\n0\n',
  });
});

test('a job that exits with 0 at its timeout has failed, and one that ignores SIGTERM is killed', async (t) => {
  const { status, stderr } = await local.sh(
    `batch --timeout 0.5 -j2 'trap "exit 0" TERM; [ {} = 1 ] || trap "" TERM; sleep 1000 & wait' ::: 1 2`,
  );
  t.is(status, 1);
  t.regex(stderr, /job 1, signal 15 after the timeout/);
});

test('--delay holds the next job back, and --halt ends that wait', async (t) => {
  t.like(await local.sh("batch -j2 --delay 1d --halt soon,done=1 'echo {}' ::: 1 2"), { status: 0, stdout: '1\n' });
  t.like(await local.sh('batch -k --delay 0.01 echo ::: 1 2'), { status: 0, stdout: '1\n2\n' });
});

test('--line-buffer prints whole lines and -u everything while a job runs', async (t) => {
  // The job goes on only when its output has arrived.
  const job = (last: string) =>
    `'printf "one\\ntw"; ${until(`[ "$(tail -n 1 out)" = "${last}" ]`)}; echo o; :' ::: a >out`;
  t.deepEqual((await local.sh(`batch --tag --line-buffer ${job('a\tone')}`)).files, { out: 'a\tone\na\ttwo\n' });
  t.deepEqual((await local.sh(`batch -u ${job('tw')}`)).files, { out: 'one\ntwo\n' });
});

test('--bar shows the progress in a file too', async (t) => {
  t.regex(
    (await local.sh('batch --eta true ::: 1 2')).stderr,
    /^(\[[#.]{20}\] [01]\/2, ETA .*\n)*\[#{20}\] 2\/2, ETA 0 s\n$/,
  );
});

test('--results gives each job a directory of its own inside DIR, also after --resume', async (t) => {
  const long = 'x'.repeat(300);
  const batch = (more: string) =>
    `batch --results r --joblog log --resume echo {#} {} ::: a a .. . '' ../../up '\\..' ${long}1 ${long}2 ${more}`;
  const { files } = await local.sh(`${batch('')}; ${batch('a')}`);
  const outputs = Object.entries(files).flatMap(([name, text]) =>
    name.endsWith('/stdout') ? `${text.split(' ')[0]} ${name.replace(/x{200}\\~\w{32}/, 'LONG').slice(0, -7)}` : [],
  );
  const names = ['a', 'a\\#2', '\\..', '\\.', '\\empty', '..\\_..\\_up', '\\\\..', 'LONG', 'LONG', 'a\\#10'];
  t.deepEqual(outputs.toSorted(), names.map((name, at) => `${at + 1} r/1/${name}`).toSorted());
});

test('a new batch replaces the results of an earlier one, and follows no link', async (t) => {
  const { stdout, stderr, files } = await local.sh(`mkdir away; echo mine >kept; batch --results r echo ::: a b
    for name in seq stdout; do ln -sf ../../../kept r/1/b/$name; done; ln -s ../../away r/1/c
    batch -j1 --results r echo new ::: b c; echo $?; rm r/1/c; ls away`);
  t.is(stdout, '1\n');
  t.regex(stderr, /cannot save results in r\/1\/c: a part of that path is a link or a file/);
  t.like(files, { kept: 'mine\n', 'r/1/b/seq': '1', 'r/1/b/stdout': 'new b\n' });
});

test('--pipe keeps long lines whole, repeats the header, and resumes only with the same blocks', async (t) => {
  const stdin = `head\n1\n2\n3\n${'x'.repeat(200_000)}\n4`;
  const batch = (block: number) =>
    `batch -k --pipe --header : --block ${block} --joblog log --resume 'cut -c1-4 | xargs' <in`;
  const { stdout, stderr } = await local.sh(`cat >in; ${batch(5)}; ${batch(5)}; ${batch(6)}`, { stdin });
  t.is(stdout, 'head 1 2\nhead 3\nhead xxxx\nhead 4\n');
  t.regex(stderr, /^plumpos: job 1 in log had a block of another size/);
});

test('-X fills each command line as far as Linux allows', async (t) => {
  const { stdout, status } = await local.sh(`seq 6000 | batch -k -j1 -X 'echo long-directory-name/{}.in {.} | wc -w'`);
  const counts = stdout.trim().split('\n').map(Number);
  t.deepEqual([status, counts.reduce((sum, count) => sum + count)], [0, 12_000]);
  t.true(counts.length > 1 && counts.length < 10);
});

/** Returns the peak memory of a batch in kB, and its output. */
async function peakMemory(script: string): Promise<[number, string]> {
  const { files, stdout } = await local.sh(script, { env: { MEMORY_REPORT: 'memory' } });
  return [Number(files['memory']), stdout.trim()];
}

test('a CSV file of 100,000 rows needs no more memory than one of 1,000', async (t) => {
  const sweep = (rows: number) =>
    peakMemory(`seq -f 'sample %g,0.25,${'/directory'.repeat(20)}' ${rows} | sed '0~50s/[^,]*/"&"/' >t.csv
      batch --csv --dry-run ./sim {1} {3} :::: t.csv | wc -l; rm t.csv`);
  const [[small], [large, count]] = [await sweep(1000), await sweep(100_000)];
  t.is(count, '100000');
  t.true(large < 1.1 * small, `${large} kB against ${small} kB`);
});

test('--pipe holds neither the stream nor a block in memory', async (t) => {
  const stream = (size: string) => peakMemory(`yes | head -c ${size} | batch -j1 --pipe --block 100M wc -c`);
  const [[small], [large, counts]] = [await stream('1M'), await stream('150M')];
  t.is(counts, `${100 * 2 ** 20}\n${50 * 2 ** 20}`);
  t.true(large < small + 50_000, `${large} kB against ${small} kB`);
});

test('a batch that runs out of descriptors names the cause, whichever call meets the limit', async (t) => {
  for (const limit of [40, 41, 42, 43, 44]) {
    const { status, stderr } = await local.sh(`ulimit -n ${limit}; batch -j 30 'sleep 1; :' ::: $(seq 30)`);
    t.not(status, 0);
    t.regex(stderr, /too many open files/i);
  }
});
