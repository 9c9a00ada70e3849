// Tests that files, pipes, devices and signals behave for a job as they do for a local program.

import { spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import path from 'node:path';
import test from 'ava';
import { JobRig } from '../../helpers/jobs/job-room.ts';
import { SANITIZER_KB } from '../../helpers/system/sanitizer-settings.ts';

const MAX_RESIDENT_KB = 1024 + SANITIZER_KB;

// Set up in a hook, so that a run that matches no test of this file does not pay for it.
let rig: JobRig;
test.before(async () => {
  rig = await JobRig.open();
});
test.after.always(() => rig[Symbol.asyncDispose]());

const pause = (ms: number) => new Promise((done) => setTimeout(done, ms));
const lastJob = () => rig.jobs.at(-1) ?? '';
const file = (name: string) => path.join(rig.folder, name);
/** Returns the RSS in kB, or 0 for a zombie, which has no VmRSS line. */
const residentKb = (pid: number | string) =>
  Number(/^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0);

/** Returns the descriptor records of the last job's request. */
const lastStdio = () =>
  rig.requests
    .findLast((request) => request.has('fd'))
    ?.get('fd')
    ?.join(' ') ?? '';

test.serial("a job opens files at the shell's offset, and the shell continues at the job's offset", async (t) => {
  writeFileSync(file('list'), 'one\ntwo\nthree\n');
  const command = `{ read a; plumpos run sh -c 'read b; echo "got $b"'; read c; echo "$a $c"; } <${file('list')} >${file('out')}; cat ${file('out')}`;
  // On a seekable file, the `read` of dash and bash consumes exactly one line.
  t.is(`${(await rig.sh(command)).stdout}`, 'got two\none three\n');
  t.regex(
    lastStdio(),
    /0:file:\d+:4:\S+list 1:pipe 2:pipe/,
    'stdout is a pipe, because the shell also has the file open',
  );
  t.is(
    `${(await rig.sh(`plumpos run sh -c 'echo out; echo err >&2' >${file('both')} 2>&1; cat ${file('both')}`)).stdout}`,
    'out\nerr\n',
  );
  await rig.sh(`bash -c 'plumpos run true >${file('alone')} 2>&1; :'`);
  t.regex(lastStdio(), /1:file:\d+:0:\S+alone 2:same:1/, 'no other process has the file open');
  t.is(
    `${(await rig.sh(`echo old >${file('log')}; plumpos run echo new >>${file('log')}; cat ${file('log')}`)).stdout}`,
    'old\nnew\n',
  );
});

test.serial('jobs that share an output file with another process overwrite nothing', async (t) => {
  const job = (i: number) => `plumpos run sh -c "sleep 0.5; echo job ${i}"`;
  const all = (to: string) => [1, 2, 3].map((i) => `${job(i)} ${to} &`).join(' ');
  const lines = async (text: string) => `${(await rig.sh(`${text}; wc -l <${file('held')}`)).stdout}`.trim();
  t.is(
    await lines(`exec 3>${file('held')}; ${all('>&3')} wait`),
    '3',
    'the script holds the file on another descriptor',
  );
  t.is(
    await lines(`for i in 1; do ${all('')} done >${file('held')}; wait`),
    '3',
    'the loop has already restored its stdout',
  );
});

test.serial('jobs that write to one file at once overwrite nothing', async (t) => {
  const two = 'for i in 1 2; do plumpos run sh -c "for j in 1 2 3; do echo job \\$j; sleep 0.1; done" & done; wait';
  t.is(`${(await rig.sh(`{ ${two}; } >${file('shared')}; wc -l <${file('shared')}`)).stdout}`.trim(), '6');
  t.is(
    `${(await rig.sh(`rm ${file('shared')}; ${two.replace('&', `>>${file('shared')} &`)}; wc -l <${file('shared')}`)).stdout}`.trim(),
    '6',
  );
  const nameless = `exec 3<>${file('nameless')}; rm ${file('nameless')}; echo header >&3; plumpos run echo job >&3; echo footer >&3`;
  t.is(`${(await rig.sh(`${nameless}; cat /proc/$$/fd/3`)).stdout}`, 'header\njob\nfooter\n');
});

test.serial('a job has only the descriptors of its caller, even if the agent leaks others', async (t) => {
  const inspect = 'for fd in $(seq 3 300); do [ ! -e /proc/self/fd/$fd ] || echo $fd; done; echo no other';
  // The terminal in which the tests run may have leaked descriptors too.
  const closeAll = `bash -c 'for fd in {3..300}; do exec {fd}>&-; done; exec "$@" 7</dev/null' -`;
  t.is(`${(await rig.sh(`${closeAll} plumpos run sh -c '${inspect}'`)).stdout}`, '7\nno other\n');
});

test.serial('/dev/null, closed descriptors and devices are the same inside the job', async (t) => {
  const inspect =
    'plumpos run sh -c "readlink /proc/self/fd/0 /proc/self/fd/2; [ -e /proc/self/fd/2 ] && echo open || echo closed"';
  t.is(`${(await rig.sh(`${inspect} </dev/null 2>/dev/null`)).stdout}`, '/dev/null\n/dev/null\nopen\n');
  t.is(`${(await rig.sh(`${inspect} 0<&- 2>&-`)).stdout}`.includes('closed'), true);
  t.is(`${(await rig.sh('plumpos run head -c 3 </dev/zero | od -An -tx1')).stdout}`.trim(), '00 00 00');
  t.is((await rig.sh('plumpos run sh -c "echo x" >/dev/full')).status, 2 - 1);
});

test.serial('a job whose input is aborted fails, unless it has stopped reading before that', async (t) => {
  await using server = createServer((peer) => peer.write('one\ntwo\n', () => void abortWhenRead(peer))).listen(
    0,
    '127.0.0.1',
  );
  const abortWhenRead = async (peer: Socket) => {
    while (!existsSync(file('first'))) await pause(20);
    rmSync(file('first'));
    peer.resetAndDestroy();
    writeFileSync(file('aborted'), '');
  };
  await once(server, 'listening');
  const run = async (rest: string) => {
    const job = `read a; touch ${file('first')}; until rm ${file('aborted')} 2>&-; do sleep 0.05; done; ${rest}`;
    const input = `/dev/tcp/127.0.0.1/${(server.address() as AddressInfo).port}`;
    return `${(await rig.sh(`bash -c 'plumpos run sh -c "${job}" <${input} 2>&1; echo $?'`)).stdout}`;
  };
  t.regex(await run('cat'), /^two\nplumpos run: could not read all input of the job: Connection reset by peer\n1\n$/m);
  t.is(await run('true'), 'plumpos run: started\n0\n');
  t.is((await run('cat; sleep 1 &')).match(/could not read/g)?.length, 1);
});

test.serial('a job succeeds with a stdin that is not for reading', async (t) => {
  const withSocket = `perl -MSocket -e 'socket(my $s, AF_INET, SOCK_STREAM, 0); open(STDIN, "<&", $s); exec @ARGV'`;
  t.is((await rig.sh(`${withSocket} plumpos run sleep 0.2`)).status, 0);
  // The deputy tries to read the write end of a pipe only when that pipe has no reader.
  const withPipe = `perl -MPOSIX -e 'pipe(my $r, my $w); close($r); POSIX::dup2(fileno($w), 0); exec @ARGV'`;
  t.is((await rig.sh(`${withPipe} plumpos run sleep 0.2`)).status, 0);
});

test.serial('a directory as stdin fails only a program that reads it', async (t) => {
  const { stdout } = await rig.sh(
    `for program in cat true; do plumpos run $program <${rig.folder} 2>&1; echo $?; done`,
  );
  t.is(`${stdout}`.replaceAll('plumpos run: started\n', ''), 'cat: -: Is a directory\n1\n0\n');
});

test.serial('a job in a loop over a pipe consumes only the input that it reads', async (t) => {
  const loop = 'printf "a\\nb\\nc\\n" | while read x; do plumpos run echo "job $x" 2>/dev/null; done';
  t.is(`${(await rig.sh(loop)).stdout}`, 'job a\njob b\njob c\n');
  const shared = 'printf "one\\ntwo\\nthree\\n" | { plumpos run sh -c "read x; echo got \\$x"; cat; } 2>/dev/null';
  t.is(`${(await rig.sh(shared)).stdout}`, 'got one\ntwo\nthree\n');
});

test.serial(
  'a loop over a file handles each line once, whether its jobs read stdin or not and run serially or not',
  async (t) => {
    writeFileSync(file('lines'), 'a\nb\nc\nd\n');
    const all = ['job a', 'job b', 'job c', 'job d'];
    const lines = async (command: string) =>
      `${(await rig.sh(`bash -c '${command}' <${file('lines')}`)).stdout}`.trim().split('\n').toSorted();
    t.deepEqual(await lines('while read x; do plumpos run echo "job $x"; done'), all);
    t.deepEqual(await lines('while read x; do plumpos run echo "job $x" & done; wait'), all);
    t.deepEqual(await lines('while read x; do plumpos run sh -c "read y; echo job $x; echo job \\$y"; done'), all);
    // A deleted file, such as a long here-document, is forwarded like a pipe.
    const nameless = (loop: string) =>
      `cp /dev/stdin ${file('gone')}; exec <${file('gone')}; rm ${file('gone')}; ${loop}`;
    t.deepEqual(await lines(nameless('while read x; do plumpos run echo "job $x"; done')), all);
    t.deepEqual(await lines(nameless('while read x; do plumpos run echo "job $x" & done; wait')), all);
  },
);

test.serial('a program that has closed its stdin continues after a reconnect', async (t) => {
  const program = `exec </dev/null; echo closed; : >${file('shut')}; until [ -e ${file('on')} ]; do sleep 0.1; done; echo end`;
  const running = rig.sh(`sleep 4 | plumpos run sh -c '${program}'`);
  // If the test fails, the job would otherwise wait forever and block the reader of its output.
  t.teardown(() => writeFileSync(file('on'), ''));
  const jobs = rig.jobs.length;
  while (rig.jobs.length === jobs) await pause(5);
  while (!existsSync(file('shut'))) await pause(5);
  await rig.quiet(lastJob());
  writeFileSync(file('on'), '');
  const { stdout, status } = await running;
  t.deepEqual([`${stdout}`, status], ['closed\nend\n', 0]);
});

test.serial("the shell's filters finish their work after the program has exited", async (t) => {
  const filter = 'exec 2> >(sleep 0.1; grep -v warning); echo "warning: one" >&2; echo "error: two" >&2';
  t.is(`${(await rig.sh(`plumpos run bash -c '${filter}'`)).stdout}`, 'error: two\n');
  t.is(`${(await rig.sh("plumpos run sh -c 'yes & sleep 0.1' | { sleep 2; head -1; }")).stdout}`, 'y\n');
});

test.serial("output that is redirected to a file in /dev/shm reaches home's file", async (t) => {
  const memory = `/dev/shm/plumpos-test-${process.pid}`;
  t.is(`${(await rig.sh(`plumpos run echo here >${memory}; cat ${memory}; rm ${memory}`)).stdout}`, 'here\n');
});

test.serial('input that is written in large blocks and read in small ones arrives exactly once', async (t) => {
  const bytes = randomBytes(1_000_000);
  writeFileSync(file('pieces'), bytes);
  const command = `dd bs=250000 status=none if=${file('pieces')} | plumpos run dd bs=1000 status=none | sha256sum`;
  t.is(`${(await rig.sh(command)).stdout}`.slice(0, 64), createHash('sha256').update(bytes).digest('hex'));
});

test.serial('a reader that exits stops the writer, in both directions', async (t) => {
  t.is(`${(await rig.sh('plumpos run yes | head -1')).stdout}`, 'y\n');
  t.is(`${(await rig.sh('{ yes; echo "yes $?" >&2; } 2>&1 | plumpos run head -1')).stdout}`, 'y\n');
  const status = await rig.sh('{ plumpos run yes; echo $? >&2; } | head -1');
  t.regex(status.stderr, /^141$/m);
  t.is(
    `${(await rig.sh('{ yes; echo gone >&2; } | plumpos run sh -c "exec sleep 60 <&-" & sleep 1; kill $!')).stderr.includes('gone')}`,
    'true',
  );
});

/** Returns the user and system CPU time of a process, in hundredths of a second. */
function cpuUsed(pid = 0): number {
  const [user = 0, system = 0] = readFileSync(`/proc/${pid}/stat`, 'latin1').split(' ').slice(13, 15).map(Number);
  return user + system;
}

test.serial('the deputy does not spin after the reader of its socket has closed', async (t) => {
  const [command, ...argv] = rig.plumpos('run', 'sh', '-c', 'echo here; sleep 2; echo late; echo later');
  const child = spawn(command as string, argv, {
    env: { PATH: process.env['PATH'] },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  await once(child.stdout, 'data');
  const before = cpuUsed(child.pid);
  child.stdout.destroy();
  await pause(1000);
  t.true(cpuUsed(child.pid) - before < 20, 'the deputy is idle');
  t.deepEqual(await once(child, 'exit'), [null, 'SIGPIPE']);
});

test.serial('256 MB pass through intact in bounded memory while connections keep breaking', async (t) => {
  const bytes = randomBytes(256 << 20);
  const running = rig.sh('exec plumpos run --home cat', { input: bytes });
  const peaks = { shim: 0, relay: 0 };
  const jobs = rig.jobs.length;
  while (rig.jobs.length === jobs) await pause(5);
  const id = lastJob();
  for (let i = 0; i < 40 && !rig.ended.has(id); i++) {
    await pause(20);
    peaks.shim = Math.max(peaks.shim, residentKb(rig.firstPid(id)));
    peaks.relay = Math.max(peaks.relay, residentKb(rig.relayPid));
    if (i % 4 === 3) await rig.quiet(id).catch(() => {});
    if (i === 10) {
      await rig.killRelay();
      await rig.startRelay();
    }
  }
  const { stdout, status } = await running;
  t.is(status, 0);
  t.is(createHash('sha256').update(stdout).digest('hex'), createHash('sha256').update(bytes).digest('hex'));
  t.log(peaks);
  for (const [name, peak] of Object.entries(peaks)) t.true(peak > 0 && peak < MAX_RESIDENT_KB, `${name}: ${peak} kB`);
});

test.serial('every catchable signal reaches the program, and its exit status is preserved', async (t) => {
  const names = 'HUP INT QUIT USR1 USR2 PIPE ALRM TERM TTIN TTOU TSTP URG XCPU WINCH IO PWR SYS RTMIN RTMAX';
  const program = `for s in ${names}; do trap "echo $s" $s; done; trap "exit 5" CONT; echo ready; while :; do sleep 0.05; done`;
  const [argv, env] = [rig.plumpos('run', 'bash', '-c', program), { PATH: process.env['PATH'] }];
  const child = spawn(argv[0] as string, argv.slice(1), { env, stdio: ['ignore', 'pipe', 'ignore'] });
  let seen = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (seen += text));
  const until = async (word: string) => {
    for (let i = 0; i < 6000 && !seen.split('\n').includes(word); i++) await pause(5);
    if (!seen.split('\n').includes(word)) throw new Error(`no ${word} in ${seen}`);
  };
  await until('ready');
  for (const name of names.split(' ')) {
    await once(spawn('bash', ['-c', `kill -${name} ${child.pid}`]), 'exit');
    await until(name);
  }
  child.kill('SIGCONT');
  t.deepEqual(await once(child, 'exit'), [5, null]);
  t.deepEqual(seen.trim().split('\n'), ['ready', ...names.split(' ')]);
});

test.serial('ps shows the deputy with the name and arguments of the program', async (t) => {
  const argv = rig.plumpos('run', '--on', 'n1', '--', 'sleep', '77');
  const child = spawn(argv[0] as string, argv.slice(1), { stdio: 'ignore' });
  const jobs = rig.jobs.length;
  while (rig.jobs.length === jobs) await pause(5);
  const name = () => readFileSync(`/proc/${child.pid}/comm`, 'utf8');
  for (let i = 0; i < 500 && name() !== 'sleep\n'; i++) await pause(10);
  t.is(name(), 'sleep\n');
  t.is(readFileSync(`/proc/${child.pid}/cmdline`, 'utf8'), 'sleep\0' + '77\0');
  t.log({
    deputy: residentKb(child.pid ?? 0),
    shim: residentKb(rig.firstPid(lastJob())),
    relay: residentKb(rig.relayPid),
  });
  const deputy = residentKb(child.pid ?? 0);
  t.true(deputy > 0 && deputy < MAX_RESIDENT_KB, `${deputy} kB`);
  child.kill('SIGINT');
  t.deepEqual(await once(child, 'exit'), [null, 'SIGINT']);
});

test.serial('an environment and arguments of nearly 2 MB reach the program intact', async (t) => {
  const big = 'x'.repeat(100_000);
  const names = Array.from({ length: 9 }, (_, i) => `BIG${i}`);
  const set = `${names.map((name) => `export ${name}=$b`).join('; ')}`;
  const count = `plumpos run sh -c 'echo $# $(env | grep -c ^BIG) $BIG8 | wc -c; echo $#; echo "$9" | wc -c' sh ${'"$b" '.repeat(9)}`;
  const { stdout, stderr } = await rig.sh(`read b; ${set}; ${count}`, { input: `${big}\n` });
  t.is(`${stdout}`, '100005\n9\n100001\n', stderr);
});

test.serial('--detach prints a PID, and the job outlives its caller and reports its exit status', async (t) => {
  const { stdout, status } = await rig.sh('plumpos run --detach sh -c "read x; sleep 0.3; exit 9"', { input: 'x\n' });
  t.is(status, 0);
  t.regex(`${stdout}`, /^\d+\n$/);
  while (!rig.ended.has(lastJob())) await pause(10);
  t.is(rig.ended.get(lastJob()), 9 << 8);
  t.deepEqual(rig.requests.findLast((request) => request.has('detach'))?.get('fd')?.[0], '0:null');
  t.is((await rig.sh('plumpos run --detach no-such-program')).status, 127);
});

test.serial('plumpos run waits for an agent that is briefly unavailable', async (t) => {
  await rig.stopListening();
  const running = rig.sh('plumpos run echo hello');
  await pause(300);
  await rig.listen();
  t.is(`${(await running).stdout}`, 'hello\n');
});
