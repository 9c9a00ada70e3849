// A process whose PID is in a file or an argument looks alive from every job and from home, and gets its signals.
import test from 'ava';
import { until } from '../../helpers/jobs/unreached-cases.ts';
import { failAt, faultyAgents, goOn, hasFailedAt } from '../../helpers/lab/agents.ts';
import { labForJobs, testNothingLeftBehind, untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
let count = 0;

const STARTS = {
  'a plain process': '',
  'a job on n1': 'plumpos run --now --on n1',
  'a job on n2': 'plumpos run --now --on n2',
  'a job at home': 'plumpos run --now --home',
  'a job that stays': 'plumpos run --now --home --nomig',
};
const ON_N1 = STARTS['a job on n1'];
const ON_N2 = STARTS['a job on n2'];
const QUIET = '</dev/null >/dev/null 2>&1';
/** Its child owns `lock` until the file `die` exists, and notes each SIGUSR1 in `got`. */
const HOLD = `#!/bin/sh
sh -c 'trap "echo USR1 >>got" USR1; echo $$ >lock; until [ -e die ]; do sleep 0.1; done' owner
touch dead; until [ -e end ]; do sleep 0.1; done`;
const LOOK = `#!/bin/sh
pid=$(cat lock); kill -0 $pid 2>/dev/null && echo $(ps -p $pid -o comm=) $(tr '\\0' '\\n' </proc/$pid/cmdline | tail -n 1) || echo stale`;

/** Returns the shell of a new directory in which `start` has started the owner. */
async function withOwner(t, start) {
  const sh = userShell(lab, `stand-ins/${count++}`);
  t.teardown(() => sh.until('touch die end; plumpos ps --json', '[]'));
  const scripts = scriptFile('hold', HOLD) + scriptFile('look', LOOK);
  return { sh, pid: await sh(`${scripts}${start} ./hold ${QUIET} & ${until('[ -s lock ]')}; echo $!`) };
}

for (const [owner, start] of Object.entries(STARTS))
  test.serial(
    `the lock of ${owner} is alive everywhere, takes signals, and is stale once its owner has died`,
    async (t) => {
      const { sh } = await withOwner(t, start);
      for (const [index, [rival, other]] of Object.entries(STARTS).entries()) {
        t.is(await sh(`${other} ./look`), 'sh owner', rival);
        await sh(`${other} sh -c 'kill -USR1 $(cat lock)'`);
        await sh.until('wc -l <got', `${index + 1}`);
      }
      await sh(`touch die; ${until('[ -e dead ]')}`);
      for (const [rival, other] of Object.entries(STARTS)) t.is(await sh(`${other} ./look`), 'stale', rival);
    },
  );

for (const owner of ['a job on n1', 'a plain process'])
  test.serial(`nobody finds ${owner} dead while it and its watcher move and are saved`, async (t) => {
    const { sh, pid } = await withOwner(t, STARTS[owner]);
    const watch = `import os, sys, time
pid = int(open('lock').read()); open(sys.argv[1], 'w').close()
while os.path.exists(f'/proc/{pid}'): time.sleep(0.005)
print(os.path.exists('die'), file=open(sys.argv[1], 'w'))`;
    const watcher = await sh(`${scriptFile('watch', watch)}python3 watch plain ${QUIET} &
      ${ON_N2} python3 watch job ${QUIET} & ${until('[ -e job -a -e plain ]')}; echo $!`);
    for (const step of [`${pid} n2`, `${watcher} n1`, `${pid} head`, `${watcher} head`])
      await sh.until(`plumpos migrate ${step} 2>&1 >/dev/null && echo moved`, 'moved');
    await sh(
      `plumpos checkpoint ${pid} && plumpos checkpoint ${watcher} && touch die; ${until('[ -s job -a -s plain ]')}`,
    );
    t.is(await sh('cat job plain'), 'True\nTrue');
  });

test.serial('a lock is stale while its job is saved, and alive again after the resume', async (t) => {
  const { sh, pid } = await withOwner(t, ON_N1);
  const { id } = JSON.parse(await sh(`plumpos checkpoint --stop --json ${pid}`));
  await sh.until('./look', 'stale');
  await sh(`plumpos resume ${id} ${QUIET} &`);
  await sh.until('./look', 'sh owner');
  t.is(await sh(`${ON_N2} ./look`), 'sh owner');
});

test.serial('a job waits for a PID in its arguments, and sees those of other users', async (t) => {
  const sh = userShell(lab, 'stand-ins/arguments');
  t.is(await sh(`(sleep 2; touch done) & ${ON_N1} sh -c 'tail -s 0.1 --pid=$0 -f /dev/null; ls done' $!`), 'done');
  const foreign = await lab.on('head', 'sh', '-c', `setsid sleep 600 ${QUIET} & echo $!`);
  t.teardown(() => lab.on('head', 'kill', foreign.trim()));
  const probe = `echo ${foreign.trim()} >lock; ${ON_N1} bash -c 'read pid <lock; kill $pid 2>&1; ps -p $pid -o args='`;
  t.regex(await sh(probe), /Operation not permitted\n(?!sleep).+$/);
});

test.serial('a stand-in follows the exec of its original', async (t) => {
  const sh = userShell(lab, 'stand-ins/exec');
  await sh(`${ON_N1} sh -c '(sleep 1; exec sleep 600) & echo $! >lock; wait' ${QUIET} &`);
  t.is(await sh.until('ps -p $(cat lock) -o args=', 'sleep 600'), 'sleep 600');
  await sh.until('kill -9 $(cat lock); plumpos ps --json', '[]');
});

test.serial('SIGSTOP and SIGCONT reach the original in both directions', async (t) => {
  const { sh } = await withOwner(t, '');
  const state = 'ps -p $(cat lock) -o state=';
  await sh(`${ON_N1} sh -c 'kill -STOP $(cat lock)'`);
  t.is(await sh.until(state, 'T'), 'T');
  await sh(`${ON_N1} sh -c 'kill -CONT $(cat lock)'`);
  await sh.until(state, 'S');
  const job = await withOwner(t, ON_N1);
  await job.sh('kill -STOP $(cat lock); sleep 1; touch die; sleep 1; [ ! -e dead ] && kill -CONT $(cat lock)');
  await job.sh.until('ls dead', 'dead');
  await sh('touch die end');
});

test.serial('a job can end a process that it has stopped and somebody else has continued', async (t) => {
  const { sh } = await withOwner(t, '');
  const job = `${ON_N1} sh -c 'pid=$(cat lock); kill -STOP $pid; ${until('[ -e go ]')}; kill $pid'`;
  await sh(`${job} ${QUIET} &`);
  await sh.until('ps -p $(cat lock) -o state=', 'T');
  await sh('kill -CONT $(cat lock); touch go');
  t.is(await sh.until('./look', 'stale'), 'stale');
});

for (const options of ['-n', '-9'])
  test.serial(`pkill ${options} ends a process whose PID a job at home has read, and spares the job`, async (t) => {
    const script = `rm -f seen end; cp /bin/sleep worker; ./worker 600 & echo $! >lock
      plumpos run --now --home sh -c 'cat lock >seen; ${until('[ -e end ]')}' & ${until('[ -s seen ]')}
      pkill ${options} -x worker; wait $(cat lock); echo $?; touch end; wait $!; echo $?`;
    t.is(await userShell(lab, 'stand-ins/by-name')(script), `${options === '-9' ? 137 : 143}\n0`);
  });

test.serial('a SIGKILL for a process at home fails the job, and the end of a job kills nothing there', async (t) => {
  const { sh } = await withOwner(t, '');
  const { status, stderr } = await sh.try(`${ON_N1} sh -c 'kill -9 $(cat lock)'`);
  t.is(status, 1);
  t.regex(stderr, /fails, because it sent SIGKILL to process \d+ outside the job.*--home --nomig/);
  for (const start of [ON_N1, STARTS['a job that stays']]) {
    const job = `sh -c 'trap exit TERM; cat lock >seen; sleep 600 & wait'`;
    const killed = await sh.try(`rm -f seen; ${start} ${job} & ${until('[ -s seen ]')}; plumpos kill $!; wait $!`);
    t.notRegex(killed.stderr, /SIGKILL/);
    await sh.until('plumpos ps --json', '[]');
  }
  t.is(await sh('./look'), 'sh owner');
});

for (const [job, start] of Object.entries(STARTS).slice(2))
  test.serial(`the parent of ${job} gets its signals, and is not PID 1`, async (t) => {
    const script = `trap 'echo got' USR1; ${start} sh -c 'setsid -w sh -c "kill -USR1 $PPID; sleep 0.2"; [ $PPID != 1 ]'; echo $?`;
    t.is(await userShell(lab, 'stand-ins/parent')(script), 'got\n0');
  });

test.serial('a detached job keeps its parent, and a job that stops its parent still ends', async (t) => {
  const sh = userShell(lab, 'stand-ins/detached');
  await sh(`${ON_N1} --detach sh -c 'sleep 1; [ $PPID != 1 ] && kill -0 $PPID; echo $? >status' ${QUIET}`);
  t.is(await sh(`${until('[ -s status ]')}; cat status`), '0');
  t.is(await sh(`${ON_N1} sh -c 'kill -STOP $PPID; echo done'`), 'done');
});

test.serial('a worker notices that its parent has gone', async (t) => {
  const sh = userShell(lab, 'stand-ins/orphan');
  const worker = `python3 -c 'import os, time
parent = os.getppid(); open("runs", "w").close()
while os.getppid() == parent: time.sleep(0.1)
open("noticed", "w").close()'`;
  await sh(`${ON_N1} ${worker} ${QUIET} & ${until('[ -e runs ]')}; sleep 1; [ ! -e noticed ]`);
  t.is(await sh.until('ls noticed', 'noticed'), 'noticed');
});

test.serial(
  "a lock with its owner's start time holds against a job, and fails its job if a plain process breaks it",
  async (t) => {
    const sh = userShell(lab, 'stand-ins/identity');
    const hold = `sh -c 'printf "%s\\n" $$ $(hostname) 12345 >lock; until [ -e end ]; do sleep 0.1; done; rm -f lock'`;
    const whileHeld = (start, rival) =>
      sh.try(`rm -f end; ${start} ${hold} & ${until('[ -s lock ]')}; ${rival}; touch end; wait $!`);
    for (const start of ['', ON_N1])
      t.like(await whileHeld(start, `${ON_N2} mv lock broken 2>&1 | grep -c busy`), {
        status: 0,
        stdout: '1\n',
        stderr: '',
      });
    const { status, stderr } = await whileHeld(ON_N1, 'rm lock');
    t.is(status, 1);
    t.regex(stderr, /another program removed its lock \S+\/identity\/lock/);
  },
);

test.serial(
  'a file full of numbers starts no stand-ins, and a host gets only a few hundred PIDs at home',
  async (t) => {
    const sh = userShell(lab, 'stand-ins/limits');
    const numbers = `for i in $(seq 20); do sleep 600 & echo $!; done >pids; seq 4000000 4000200 | cat - pids >numbers`;
    t.is(await sh(`${numbers}; ${ON_N1} sh -c 'cat numbers >/dev/null; pgrep -c sleep'; kill $(cat pids)`), '0');
    const { status, stderr } = await sh.try(
      `${ON_N1} bash -c 'for i in {1..600}; do cat <&9 & : >pid.$!; done 9< <(sleep 600); pkill sleep'`,
    );
    t.is(status, 1);
    t.regex(stderr, /cannot be shown on both of its PCs/);
  },
);

test.serial("a confined job learns no process's name, and fails if it signals one", async (t) => {
  const { sh } = await withOwner(t, '');
  await sh('plumpos confine .');
  t.teardown(() => sh('plumpos confine --off'));
  t.notRegex(await sh(`${ON_N1} ./look`), /stale|owner|^sh/);
  const { status, stderr } = await sh.try(`${ON_N1} sh -c 'kill -USR1 $(cat lock)'`);
  t.is(status, 1);
  t.regex(stderr, /sent a signal to process \d+ outside the job/);
  t.is(await sh('ls got 2>/dev/null; true'), '');
});

test.serial('a signal that is sent after the dump reaches the moved process once', async (t) => {
  await faultyAgents(lab, ['head']);
  await untilAllCanMigrate(lab);
  const { sh, pid } = await withOwner(t, ON_N1);
  await failAt(lab, 'head', [{ place: 'home.restore', action: 'hold' }]);
  const moved = sh(`plumpos migrate ${pid} n2`);
  await lab.until(() => hasFailedAt(lab, 'head', 'home.restore'), Boolean);
  await sh('kill -USR1 $(cat lock); sleep 0.5');
  await goOn(lab, 'head');
  await moved;
  t.is(await sh(`${until('[ -e got ]')}; sleep 1; cat got`), 'USR1');
});

testNothingLeftBehind(lab, ['n1', 'n2']);
