// Tests `plumpos batch` with real jobs on a single member.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import test from 'ava';
import type { JobView } from '#runtime/common/model/job/job.ts';
import { HomeRig } from '../../helpers/jobs/home-room.ts';

let rig: HomeRig;
test.before(async () => {
  rig = await HomeRig.open();
});
test.after.always(() => rig[Symbol.asyncDispose]());
test.beforeEach(() => rig.sh('rm -f ./*'));

/** Returns the exit status, stdout as a byte string, and stderr. */
async function run(command: string, input: string | Buffer = ''): Promise<[number | string, string, string]> {
  const { status, stdout, stderr } = await rig.sh(command, { input });
  return [status, stdout.toString('latin1'), stderr];
}

const file = (name: string) => rig.path(`work-here/${name}`);
const listed = async () => JSON.parse((await run('plumpos ps --json'))[1]) as JobView[];

test.serial('the output of each job stays together, and -k keeps the order of the arguments', async (t) => {
  // Job a cannot finish before job b has written everything.
  const job = `'echo {}1; [ {} = b ] || until [ -e b ]; do sleep 0.1; done; echo {}2; echo {}3 >&2; touch {}'`;
  t.deepEqual(await run(`plumpos batch -k ${job} ::: a b`), [0, 'a1\na2\nb1\nb2\n', 'a3\nb3\n']);
  t.regex((await run(`rm b; plumpos batch ${job} ::: a b`))[1], /^(a1\na2\nb1\nb2|b1\nb2\na1\na2)\n$/);
});

test.serial('arguments with shell syntax or invalid UTF-8 reach the program byte for byte', async (t) => {
  const args = ['$(touch oops)', "'; touch oops; '\"", '*', 'a\nb\n', '', 'caf\xe9\n', '-n'];
  const input = Buffer.from(args.map((arg) => `${arg}\0`).join(''), 'latin1');
  for (const command of ['printf %s: {}', `'printf "%s:" "{}" | cat'`])
    t.deepEqual(await run(`plumpos batch -0 -k ${command}`, input), [0, args.map((arg) => `${arg}:`).join(''), '']);
  t.deepEqual(await run(`plumpos batch printf %s ::: "$(printf 'caf\\351')"; ls`), [0, 'caf\xe9', '']);
});

test.serial('failures are listed, and the status says whether some or all jobs failed', async (t) => {
  t.deepEqual(await run("plumpos batch -j1 'exit {}' ::: 0 7"), [
    3,
    '',
    'plumpos batch: 1 of 2 jobs failed:\n  job 2, status 7 on here: exit 7\n',
  ]);
  const [status, , said] = await run('plumpos batch no-such-program ::: a');
  t.is(status, 1);
  t.regex(said, /job 1, status 127 on here: no-such-program a/);
});

test.serial('--retries is the total number of tries, and only the last one prints', async (t) => {
  const job = `'echo x >>tries.{}; wc -l <tries.{}; [ $(wc -l <tries.{}) = {} ]'`;
  const [status, out] = await run(`plumpos batch -k --retries 2 ${job} ::: 1 2 3`);
  t.deepEqual([status, out], [3, '1\n2\n2\n']);
});

test.serial('a job whose deputy is killed is retried only after its first copy has ended', async (t) => {
  const job = `'flock -n lock sh -c "[ -e first ] || { touch first; sleep 1000; }"; echo {} $?'`;
  const batch = run(`plumpos batch --retries 2 ${job} ::: locked`);
  await run('until [ -e first ]; do sleep 0.1; done');
  await run(`kill -9 ${(await listed())[0]?.pid}`);
  t.deepEqual(await batch, [0, 'locked 0\n', '']);
});

for (const signal of ['SIGTERM', 'SIGKILL'] as const)
  test.serial(`${signal} ends the jobs of a batch, and --resume runs only the unfinished ones`, async (t) => {
    const job = `'[ {} = 1 ] || [ -e go ] || sleep 1000; echo {} >>ran' ::: 1 2 3`;
    const batch = rig.start(`exec plumpos batch -j 2 --joblog log ${job}`);
    await run('until grep -q "^1" log; do sleep 0.1; done');
    while ((await listed()).filter(({ state }) => state === 'running').length < 2) await wait(100);
    batch.kill(signal);
    await once(batch, 'exit');
    while ((await listed()).length > 0) await wait(100);
    t.deepEqual(await run(`touch go; plumpos batch --resume --joblog log ${job}; sort ran`), [0, '1\n2\n3\n', '']);
    t.regex(readFileSync(file('log'), 'utf8'), /^Seq\t.*\n(\d\there\t\d+\.\d{3}\t\d+\.\d{3}\t0\t0\t0\t0\t.*\n){3}$/);
  });

test.serial('a batch and its jobs survive the signals that its caller ignores', async (t) => {
  const job = `'touch ready; until [ -e go ]; do sleep 0.1; done; echo {}' ::: 1 2 3`;
  const script = `(trap '' HUP INT QUIT; exec setsid plumpos batch -k -j2 ${job}) &
    until [ -e ready ]; do sleep 0.1; done
    for signal in HUP INT QUIT; do kill -s $signal -- -$!; done; touch go; wait $!`;
  t.deepEqual(await run(script), [0, '1\n2\n3\n', '']);
});

test.serial('a job whose deputy the hangup ends before it can ignore that is started again', async (t) => {
  const early = '#!/bin/sh\n[ -e hit ] || { touch hit; kill -HUP $$; }\nexec /usr/lib/plumpos/plumpos "$@"\n';
  writeFileSync(file('plumpos'), early, { mode: 0o755 });
  t.deepEqual(await run('PATH=.:$PATH nohup /usr/lib/plumpos/plumpos batch echo ::: a; ls hit'), [0, 'a\nhit\n', '']);
});

const ON_ONE_PC =
  'plumpos batch: this batch runs on one PC, because the job around it has left its home, or that home is not a head\n';

test.serial('a batch inside a job runs its commands as processes of that job', async (t) => {
  writeFileSync(file('sample.sh'), `plumpos batch -k 'echo '$1' {} $PARALLEL_SEQ' ::: x y`);
  t.deepEqual(await run('plumpos batch sh sample.sh ::: a'), [0, 'a x 1\na y 2\n', ON_ONE_PC]);
});

test.serial('inside a job, --timeout ends a command with its children', async (t) => {
  const [status, , said] = await run(`plumpos run plumpos batch --timeout 1 'sleep {} & wait' ::: 1000`);
  t.is(status, 1);
  t.regex(said, /job 1, signal 15 after the timeout/);
  while ((await listed()).length > 0) await wait(100);
});

test.serial('a limit that is not enforced is named once by a batch, and is no part of its results', async (t) => {
  const warning = 'warning: --mem is not enforced inside another job\n';
  const batch = 'plumpos run plumpos batch --mem 50M --results out echo ::: a b; cat out/1/*/stderr; rm -r out';
  t.deepEqual(await run(batch), [0, '', `${ON_ONE_PC}plumpos batch: ${warning}`]);
  t.deepEqual(await run('plumpos run plumpos run --mem 50M echo a'), [0, 'a\n', `plumpos run: ${warning}`]);
});

test.serial('a job gets its block, its slot and --scratch, and a retry reads the block again', async (t) => {
  const job = `'cat; echo $PARALLEL_JOBSLOT; [ -d "$TMPDIR" ] && ! mkdir first.{#} 2>/dev/null && rmdir first.{#}'`;
  const options = '-j1 --pipe -N2 --retries 2 --scratch';
  t.deepEqual(await run(`seq 3 | plumpos batch ${options} ${job}`), [0, '1\n2\n1\n3\n1\n', '']);
});

test.serial('--timeout ends a job with its children, and does not count the time in the queue', async (t) => {
  // With one job at a time, the second waits for longer than its timeout.
  await using narrow = await HomeRig.open({ jobs: 1 });
  const job = `'mkdir first 2>/dev/null || exec echo second; sleep 1000 & wait'`;
  const { status, stdout, stderr } = await narrow.sh(
    `plumpos batch --timeout 4 ${job} '# {}' ::: 1 2; plumpos ps --json`,
  );
  t.deepEqual([status, String(stdout)], [0, 'second\n[]\n']);
  t.regex(stderr, /^plumpos batch: 1 of 2 jobs failed:\n {2}job \d, signal 15 after the timeout on here: /);
});

test.serial('a function that bash exported is a command, whatever SHELL is', async (t) => {
  const script = `rev() { local parts=("$@"); echo "\${parts[1]}:$1"; }; export -f rev
    SHELL=/bin/sh plumpos batch rev {} {#} ::: 'a b'; plumpos batch env ::: A=1 | grep -c -e _FUNC -e _SIGNALS`;
  writeFileSync(file('sweep.sh'), script);
  t.deepEqual(await run('bash sweep.sh'), [0, '1:a b\n1\n', '']);
});

test.serial('--resume keeps earlier failures, and --resume-failed runs them again', async (t) => {
  const batch = (option: string) => run(`plumpos batch --joblog log ${option} test -e {} ::: . later`);
  await batch('');
  writeFileSync(file('later'), '');
  t.regex((await batch('--resume')).join(' '), /^3 .*job 2, status 1 in an earlier run on here: /s);
  t.deepEqual(await batch('--resume-failed'), [0, '', '']);
  t.deepEqual(await batch('--resume'), [0, '', '']);
});

test.serial('a batch whose output cannot be written fails and does not log the job', async (t) => {
  const [status, , said] = await run('plumpos batch --joblog log echo ::: a >/dev/full');
  t.is(status, 1);
  t.regex(said, /cannot write the output of a job: ENOSPC/);
  t.notRegex(readFileSync(file('log'), 'utf8'), /echo a/);
});

test.serial('an endless list is streamed, and the batch stops when its reader has gone', async (t) => {
  t.deepEqual(await run('yes | { plumpos batch echo; echo $? >&2; } | head -n 3'), [0, 'y\ny\ny\n', '141\n']);
  while ((await listed()).length > 0) await wait(100);
});

test.serial('a terminal shows a progress bar with an ETA', async (t) => {
  const batch = `plumpos batch -j1 '[ {} = 1 ] || until [ -e go ]; do sleep 0.1; done' ::: 1 2`;
  writeFileSync(file('batch.sh'), batch);
  const terminal = run(`python3 -c 'import pty; pty.spawn(["sh", "batch.sh"])' >screen`);
  await run('until grep -q "1/2" screen; do sleep 0.1; done; touch go');
  await terminal;
  t.regex(readFileSync(file('screen'), 'utf8'), /\[#{10}\.{10}\] 1\/2, ETA \d+ s/);
});

test.serial('a batch stops when its home does, and --resume runs every job that did not finish', async (t) => {
  await using home = await HomeRig.open({ jobs: 2 });
  const job = `'[ {} = 1 ] || [ -e go ] || { touch begun.{}; sleep 1000; }; echo {} >>ran'`;
  const batch = `plumpos batch -j4 --resume --joblog log ${job} ::: $(seq 9)`;
  const first = home.sh(batch);
  await home.sh('until grep -qs "^1" log && [ $(ls | grep -c begun) = 2 ]; do sleep 0.1; done');
  home.closeHome();
  const { status, stderr } = await first;
  t.is(status, 1);
  t.regex(stderr, /the batch is incomplete, because the PlumpOS agent of this PC has stopped.*--resume/s);
  t.is(String((await home.sh('cut -f1 log')).stdout), 'Seq\n1\n');
  await home.killAgent();
  await home.startAgent();
  t.is(String((await home.sh(`touch go; ${batch} && sort ran | xargs`)).stdout), '1 2 3 4 5 6 7 8 9\n');
});

test.serial('a job that is refused is listed with the reason, and has no log line and no results', async (t) => {
  const batch = 'plumpos batch --resume --joblog log --results out echo ::: a';
  const [status, , said] = await run(`PLUMPOS_PUBLISH=80 ${batch}`);
  t.is(status, 1);
  t.regex(said, /only root can publish port 80.*job 1, status 125 before its start: echo a/s);
  t.deepEqual(await run(`ls out/1/a; ${batch}; cat out/1/a/stdout; rm -r out`), [0, 'seq\na\n', '']);
});

test.serial('--resume says how many of the jobs that it skips have status 125', async (t) => {
  const batch = `plumpos batch --resume --joblog log 'exit {}' ::: 125 1 125`;
  t.notRegex((await run(batch))[2], /skipped/);
  t.regex((await run(batch))[2], /2 skipped jobs have status 125 .*--resume-failed/);
});

for (const [where, prefix] of [
  ['', ''],
  [' inside a job', 'plumpos run '],
]) {
  test.serial(`a command${where} that a real-time signal kills has failed`, async (t) => {
    const [status, , said] = await run(`${prefix}plumpos batch --joblog log 'kill -{} $$' ::: 40`);
    t.is(status, 1);
    t.regex(said, prefix === '' ? /job 1, signal 40 on here: / : /job 1, signal 40: /);
  });

  test.serial(`a command${where} may leave a background process, which can go on writing`, async (t) => {
    const job = `'echo {}; (until [ -e go ]; do sleep 0.1; done; echo late; touch done) &' ::: a`;
    writeFileSync(file('sweep.sh'), `plumpos batch ${job}; touch go; until [ -e done ]; do sleep 0.1; done`);
    t.deepEqual(await run(`${prefix}sh sweep.sh`), [0, 'a\n', prefix === '' ? '' : ON_ONE_PC]);
  });

  test.serial(`a full TMPDIR stops a batch${where}, which keeps nothing of the cut output`, async (t) => {
    const inside = (...argv: string[]) => execFileSync('env', rig.inside(...argv));
    const small = rig.path('small');
    mkdirSync(small, { recursive: true });
    inside('mount', '-t', 'tmpfs', '-o', 'size=256k,mode=1777', 'tmpfs', small);
    t.teardown(() => inside('umount', '-l', small));
    // The space is free again when the command ends with status 0.
    const job = 'head -c 200000 /dev/zero >$TMPDIR/own; seq {}; rm $TMPDIR/own';
    const batch = `plumpos batch -j1 --joblog log --results out '${job}' ::: 2 100000 3`;
    const [status, , said] = await run(`${prefix}env TMPDIR=${small} ${batch}`);
    t.is(status, 1);
    t.regex(said, new RegExp(`cannot write a temporary file in ${small}: .*no space left.*TMPDIR`, 's'));
    t.deepEqual(await run('find out -name stdout; cut -f1 log; rm -r out'), [0, 'out/1/2/stdout\nSeq\n1\n', '']);
  });
}
