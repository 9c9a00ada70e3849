// What a command gets and what it leaves belongs to that command alone, also in a job that runs several.
import test from 'ava';
import { killAgent } from '../../helpers/lab/agents.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../../helpers/lab/lab.ts';
import { FIRST_PID } from '../../helpers/lab/reused-jobs.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = new LabUnderTest();
const sh = userShell(lab, 'short');
const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;
const BATCH = 'XDG_RUNTIME_DIR=/run/user/1000 timeout 150 plumpos batch -j 1 --only n1';

test.before(() => CAN_RUN_NATIVE && upForJobs(lab, ['n1', 'n2'], '--native'));
test.after.always(() => lab[Symbol.asyncDispose]());

/**
 * Runs the command for the inputs in turn.
 * @returns the lines of the command's own output, and for each input the PID of its job
 */
async function sweep(inputs, command, options = '') {
  const script = `${scriptFile('command', `echo job ${FIRST_PID}; : {}; ${command}`)}
    ${BATCH} ${options} "$(cat command)" ::: ${inputs}`;
  const { status, stdout, stderr } = await sh.try(script);
  const all = stdout.split('\n').slice(0, -1);
  const jobs = all.flatMap((line) => /^job (\d+)$/.exec(line)?.[1] ?? []);
  return { status, stderr, jobs, lines: all.filter((line) => !line.startsWith('job ')) };
}

const hasReused = ({ jobs }) => new Set(jobs).size < jobs.length;
const python = (code) => `python3 -S -c '${code}'`;
const queue = (flags) =>
  python(`import ctypes; ctypes.CDLL(None).mq_open(b"/left", ${flags}, 6 << 6, None) < 0 or ${flags} or print("left")`);

nativeTest('a next command starts as the first one does, with a PID of its own', async (t) => {
  const facts = `echo $PPID $(($(cut -d " " -f 5 /proc/$$/stat) == $$)) $(umask) $(ulimit -n) $(nice) $PWD $(ls /proc/self/fd) \\
    $(grep -E "^(SigBlk|SigIgn|Cap|Seccomp|NoNew)" /proc/self/status) $(grep -h flags /proc/$$/fdinfo/[012]) \\
    $(env | grep -v "^PARALLEL_SEQ\\|^_" | cksum) $((PARALLEL_SEQ - {})); echo pid $$
    ${python('import os; os.set_blocking(1, False); os.set_blocking(2, False)')}`;
  const result = await sweep(`$(seq 8)`, facts, '--nice 3');
  t.true(hasReused(result), result.stderr);
  t.is(new Set(result.lines.filter((line) => !line.startsWith('pid'))).size, 1, result.lines.join('\n'));
  t.is(new Set(result.lines.filter((line) => line.startsWith('pid'))).size, 8);
});

/** No number here may be the PID of one of alice's processes. Its stand-in would end each job. */
const LEFTOVERS = {
  'a file in /dev/shm': ['touch /dev/shm/left', 'ls /dev/shm | grep left'],
  'a file in the runtime directory': ['touch $XDG_RUNTIME_DIR/left', 'ls $XDG_RUNTIME_DIR'],
  'a removed runtime directory': ['rmdir $XDG_RUNTIME_DIR; touch /dev/shm/a', 'ls $XDG_RUNTIME_DIR 2>&1'],
  'a closed scratch directory': ['chmod u-w $TMPDIR', '[ -w $TMPDIR ] || echo closed'],
  'a scratch file': ['touch $TMPDIR/left', 'ls $TMPDIR'],
  'a System V semaphore': ['ipcmk -S 1 >/dev/null', 'tail -n +2 /proc/sysvipc/sem'],
  'a POSIX message queue': [queue(66), queue(0)],
  'a packet': ["bash -c 'echo >/dev/udp/127.0.0.1/9'", `awk '/lo:/ && $3 > 0' /proc/net/dev`],
  'a closed stdout': ['chmod u-w /dev/stdout', '[ -w /dev/stdout ] || echo closed'],
  "a change to its parent's nice value": ['renice -n 19 -p $PPID >/dev/null', '[ $(nice) != 19 ] || echo nice'],
  "a change to its parent's OOM score": [
    'echo $((31 * 31)) >/proc/$PPID/oom_score_adj',
    'grep $((31 * 31)) /proc/self/oom_score_adj',
  ],
  'a background process': ['sleep 2 >/dev/null 2>&1 &', 'grep -s sleep /proc/[0-9]*/comm'],
};

for (const [what, [leave, look]] of Object.entries(LEFTOVERS))
  nativeTest(`${what} does not reach the next command`, async (t) => {
    const command = `${look}; if [ $(({} % 4)) = 0 ]; then ${leave}\nfi; true`;
    const result = await sweep('$(seq 9)', command, '--scratch');
    t.like(result, { status: 0, lines: [] }, result.stderr);
    t.true(hasReused(result));
  });

nativeTest("the lock of a job's first command is stale for the next one", async (t) => {
  const command = 'kill -0 $(cat lock) 2>/dev/null && echo alive; echo $$ >lock';
  await sh('echo 4194303 >lock');
  t.like(await sweep('$(seq 6)', command), { status: 0, lines: [] });
  const later = await sweep('$(seq 8)', `[ {} -lt 3 ] || { ${command}; }`);
  t.like(later, { status: 0, lines: [] });
  t.true(hasReused(later));
});

nativeTest('no process of a job has its working directory in its arguments, for pkill -f', async (t) => {
  const result = await sweep('$(seq 4)', 'pgrep -f alice/s[h]ort; true');
  t.like(result, { status: 0, lines: [] });
  t.true(hasReused(result));
});

nativeTest('a refusal fails only the command that has met it', async (t) => {
  await sh('mkdir -p ~/.ssh; echo secret >~/.ssh/id_rsa');
  const result = await sweep('$(seq 8)', '[ {} != 5 ] || cat ~/.ssh/id_rsa; true', '--joblog refused');
  t.true(hasReused(result));
  t.is(await sh(`awk -F '\\t' 'NR > 1 && $7 { print $1 }' refused`), '5');
  t.regex(result.stderr, /id_rsa/);
});

nativeTest('a port that one command names is closed to the next', async (t) => {
  await sh('python3 -m http.server -b 127.0.0.1 8765 >/dev/null 2>&1 & echo $! >server; echo 8765 >port');
  t.teardown(() => sh('kill $(cat server)'));
  await sh.until(`bash -c ': >/dev/tcp/127.0.0.1/8765' && echo up`, 'up');
  const connect = `bash -c 'exec 3<>/dev/tcp/127.0.0.1/$(cat port); echo GET / >&3; echo >&3; cat <&3 >/dev/null'`;
  const command = `case {} in *try*) ${connect};; esac; true`;
  const result = await sweep('a b 8765 try c d 8765-try', command, '--joblog ports');
  t.true(hasReused(result));
  t.is(await sh(`awk -F '\\t' 'NR > 1 && $7 { print $1 }' ports`), '4', result.stderr);
});

nativeTest('a command that turns out to be long is shown as itself, and migrates', async (t) => {
  const waits =
    '[ {} -lt 4 ] || [ -e waited ] || [ $FIRST = $$ ] || { : >waited; until [ -e go ]; do sleep 0.1; done; }';
  const running = sweep('$(seq 12)', `FIRST=${FIRST_PID}; ${waits}; echo {}`, '--only n1,n2 --joblog long');
  await sh.until('ls waited', 'waited');
  const [{ pid, label, host }] = JSON.parse(await sh('plumpos ps --json'));
  t.is(await sh(`tr '\\0' '\\n' </proc/${pid}/cmdline | tail -n 1`), `${label.job}`);
  const to = host === 'n1' ? 'n2' : 'n1';
  await sh(`plumpos migrate ${pid} ${to}; touch go`);
  t.like(await running, { status: 0, lines: '1 2 3 4 5 6 7 8 9 10 11 12'.split(' ') });
  t.is(await sh(`awk -F '\\t' '$1 == ${label.job} { print $2 }' long`), to);
});

/** Runs the steering between two commands of a sweep that has reached the reuse. @returns the lines that follow it */
async function linesAfter(steer, command, options = '') {
  await sh('rm -f paused steered');
  const pause = `[ -e paused ] || [ ${FIRST_PID} = $$ ] || { : >paused; until [ -e steered ]; do sleep 0.05; done; exit; }`;
  const running = sweep('$(seq 14)', `${pause}; [ ! -e paused ] || ${command}`, options);
  await sh.until('ls paused', 'paused');
  await steer();
  await sh('touch steered');
  return (await running).lines;
}

nativeTest('a next command gets a file system that was mounted or replaced since its job began', async (t) => {
  t.teardown(() => lab.on('head', 'umount', '-l', '/srv/late'));
  for (const text of ['first', 'second']) {
    const mount = `mkdir -p /srv/late; umount /srv/late; mount -t tmpfs none /srv/late; echo ${text} >/srv/late/file`;
    const lines = await linesAfter(() => lab.on('head', 'sh', '-c', mount), 'cat /srv/late/file 2>&1');
    t.deepEqual([...new Set(lines)], [text]);
  }
});

const bind = (text) => `cd /srv; mkdir -p bound; umount bound; rm -rf source; mkdir source; echo ${text} >source/file
  mount --bind source bound`;

nativeTest('a next command gets the new directory of a bind mount that keeps its ID and source', async (t) => {
  t.teardown(() => lab.on('head', 'umount', '-l', '/srv/bound'));
  for (const text of ['first', 'second']) {
    // A job's own mounts may change at the same time.
    const replace = () => lab.on('head', 'sh', '-c', `${bind(text)}; ip netns add ${text}`);
    const lines = await linesAfter(replace, 'cat /srv/bound/file 2>&1');
    t.deepEqual([...new Set(lines)], [text]);
  }
});

for (const [name, place] of Object.entries({ node: '--on n1', home: '--home --nomig' }))
  nativeTest(`a waiting sandbox does not give a job with ${place} the old directory of a bind mount`, async (t) => {
    t.teardown(() => lab.on('head', 'umount', '-l', '/srv/bound'));
    for (const text of [`${name}1`, `${name}2`, `${name}3`]) {
      await sh(`plumpos run ${place} true; sleep 1`);
      await lab.on('head', 'sh', '-c', bind(text));
      t.is(await sh(`plumpos run ${place} cat /srv/bound/file`), text);
    }
  });

nativeTest('commands that wait for all earlier ones do not keep those from starting', async (t) => {
  for (const last of [12, 60]) {
    const wait = `[ {} -gt ${last} ] || : >early/{}; [ {} -le ${last} ] || until [ $(ls early | wc -l) = ${last} ]; do sleep 0.1; done`;
    const batch = `seq ${last + 20} | PLUMPOS_CPUJOB=1 timeout 100 plumpos batch '${wait}'`;
    t.like(await sh.try(`rm -rf early; mkdir early; ${batch}`), { status: 0 });
  }
});

nativeTest('a next command has the nice value that its batch has been given', async (t) => {
  const lines = await linesAfter(() => sh('renice -n 17 -p $(pgrep -P $(pgrep -x timeout))'), 'nice');
  t.deepEqual([...new Set(lines)], ['17']);
});

nativeTest('a path that the user hides is closed to her next command', async (t) => {
  await sh('echo secret >~/private');
  const lines = await linesAfter(() => sh('plumpos confine --hide ~/private'), '{ cat ~/private || echo closed; }');
  t.deepEqual([...new Set(lines)], ['closed']);
});

nativeTest('each command runs once if the agent is killed between two', async (t) => {
  const lines = await linesAfter(() => lab.on('head', 'sh', '-c', killAgent(true)), 'echo {}');
  t.true(lines.length > 0);
  t.deepEqual(
    lines.map(Number),
    lines.map((_, index) => 15 - lines.length + index),
  );
});

nativeTest('a sweep that never ends gives other work its turn', async (t) => {
  const endless = 'yes | PLUMPOS_CPUJOB=1 plumpos batch -N 0 "sleep 0.1; echo" >lines & batch=$!';
  const busy = 'until [ $(wc -l <lines) -gt 30 ]; do sleep 0.2; done';
  t.is(await sh(`: >lines; ${endless}; ${busy}; timeout 60 plumpos run echo turn; kill $batch; wait`), 'turn');
});

// It comes last, because the node that returns can make others suspect, and no job goes on at a suspect host.
nativeTest('a lost command that has appended is not repeated, although its job has created the file', async (t) => {
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
  const append = `[ -e appended ] && exit
    [ ${FIRST_PID} = $$ ] && : >all && exit; echo {} >>all; : >appended; sleep 10m`;
  await sh(scriptFile('command', append));
  const number = await sh('plumpos batch --detach -j 1 --only n2 "$(cat command)" ::: $(seq 8)');
  t.teardown(() => sh.try(`plumpos sweeps cancel ${number}`));
  await sh.until('ls appended', 'appended');
  await lab.ok('cut', 'n2');
  const [{ pid }] = JSON.parse(await sh('plumpos ps --json'));
  await sh.until(`plumpos forget ${pid} && echo gone`, 'gone');
  await lab.ok('mend');
  const { stderr } = await sh.try(`plumpos sweeps wait ${number}; plumpos sweeps output ${number}`);
  t.regex(stderr, /is not repeated, because it has appended to \S*all/);
});
