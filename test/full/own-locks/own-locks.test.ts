// Programs with locks of their own, which no file server sees, lose no update on several members.
import test from 'ava';
import { FILE_LOCKS, testCounters } from '../../helpers/jobs/lock-cases.ts';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = new LabUnderTest();
const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;
const concurrentTest = CAN_RUN_NATIVE ? test : test.skip;

test.before(async () => {
  if (!CAN_RUN_NATIVE) return;
  const [programs] = await Promise.all([
    packedPrograms(['parallel', 'python3-lmdb', 'liblockfile-bin']),
    upForJobs(lab, ['n1', 'n2'], '--native'),
  ]);
  await installPrograms(lab, programs);
});
test.after.always(() => lab[Symbol.asyncDispose]());

nativeTest("GNU parallel's sem keeps the jobs of a sweep apart", async (t) => {
  const job = `#!/bin/sh
export PARALLEL_HOME=$PWD XDG_CACHE_HOME=$PWD
exec sem --will-cite --fg --id counter 'n=$(cat count); sleep 1; echo $((n + 1)) >count'`;
  // sem removes its lock file before it unlocks it, so three jobs can race even if every call is answered right.
  const sweep = 'for pair in 1 2 3; do plumpos batch ./job ::: 1 2; done';
  t.is(await userShell(lab, 'sem')(`${scriptFile('job', job)}echo 0 >count; ${sweep}; cat count`), '6');
});

nativeTest('dotlockfile -p keeps the jobs of a sweep apart', async (t) => {
  const job = `#!/bin/sh
sh -c 'until dotlockfile -p -r 0 lock; do sleep 0.1; done; n=$(cat count); sleep 0.3; echo $((n + 1)) >count; dotlockfile -u lock'`;
  const script = `${scriptFile('job', job)}echo 0 >count; plumpos batch ./job ::: $(seq 12); cat count`;
  t.is(await userShell(lab, 'dotlockfile')(script), '12');
});

nativeTest("a job's own host name resolves, and outlasts a move and a checkpoint", async (t) => {
  const sh = userShell(lab, 'hostname');
  const show = 'echo $(hostname) $(getent hosts $(hostname)) >>names';
  const job = `${show}; until [ -e go ]; do sleep 0.1; done; ${show}`;
  await sh(`plumpos run --own-hostname --on n1 sh -c '${job}' </dev/null & pid=$!; until [ -s names ]; do sleep 0.1; done
    plumpos migrate $pid n2; plumpos checkpoint --stop $pid; wait; touch go; plumpos resume $(plumpos checkpoint --list | grep -oE "^[0-9a-f]{8}")`);
  t.regex(await sh('cat names'), /^((head-j\w{8}) 127.0.2.1 \2)\n\1$/);
  const ownName = `python3 -c 'import socket; print(socket.getfqdn(), socket.gethostbyname(socket.gethostname()))'`;
  t.regex(await sh(`plumpos run --own-hostname --net host ${ownName}`), /^head-j\w{8} 127.0.2.1$/);
});

if (CAN_RUN_NATIVE) {
  const kinds = [...FILE_LOCKS, 'database'];
  testCounters(lab, { kinds, repeats: 2 });
  testCounters(lab, { kinds, repeats: 1, isConfined: true });
}

/**
 * Steps are separated by spaces: `open`, `peek` to open without the lock file, `close`, `read`, `begin`, `commit`,
 * `pause`, `+FILE` to create a file and `?FILE` to wait for one.
 */
const LMDB_JOB = `#!/usr/bin/python3
import lmdb, os, sys, time
for step in sys.argv[2:]:
    if step == 'open': env = lmdb.open('db')
    elif step == 'peek': env = lmdb.open('db', readonly=True, lock=False)
    elif step == 'close': env.close()
    elif step == 'read': assert env.begin().get(b'old')
    elif step == 'begin': change = env.begin(write=True)
    elif step == 'commit': change.put(sys.argv[1].encode(), b'x'); change.commit()
    elif step == 'pause': time.sleep(1)
    elif step[0] == '+': open(step[1:], 'w').close()
    else:
        while not os.path.exists(step[1:]): time.sleep(0.1)`;
const PUT = 'begin commit';
const CREATE = `${scriptFile('job', LMDB_JOB)}set -f; ./job old open ${PUT}`;
const KEYS = `python3 -c "import lmdb; print(*(key.decode() for key, _ in lmdb.open('db').begin().cursor()))"`;
const [FIRST, SECOND] = ['open begin +1 ?2 pause commit', `?1 +2 open ${PUT}`];
/** The jobs by their names and hosts, each with its steps. The jobs `a` and `b` commit. */
const LMDB_CASES = {
  'a node opens it during the transaction of another one': { a_n1: FIRST, b_n2: SECOND },
  'a node opens it during a transaction at home': { a_head: FIRST, b_n2: SECOND },
  'home opens it during the transaction of a node': { a_n1: FIRST, b_head: SECOND },
  'writers on one member have it open together': { a_n1: `open +1 ?2 ${PUT}`, b_n1: `?1 open ${PUT} +2` },
  'writers that reopen take turns': {
    a_n1: `open ${PUT} close +1 ?2 open ${PUT}`,
    b_n2: `?1 open ${PUT} close +2`,
  },
  'readers without the lock file run side by side': {
    a_n1: `peek read +1 ?2 read close +3 ?4 open ${PUT}`,
    b_n2: `peek read +2 ?1 read close +4 ?3 open ${PUT}`,
  },
};

for (const [index, [title, jobs]] of Object.entries(LMDB_CASES).entries())
  concurrentTest(`no LMDB commit is lost: ${title}`, async (t) => {
    const sh = userShell(lab, `lmdb-${index}`);
    const runs = Object.entries(jobs).map(([key, steps]) => {
      const [name, host] = key.split('_');
      return `{ plumpos run --now --nomig --on ${host} ./job ${name} ${steps} 2>>err; echo $? >>statuses; } &`;
    });
    await sh(`${CREATE}; ${runs.join('\n')} wait`);
    t.is(await sh('xargs <statuses'), '0 0', await sh('cat err'));
    t.is(await sh(KEYS), 'a b old');
  });

concurrentTest("of two jobs that wait for each other's LMDB database, one fails", async (t) => {
  const program = `import lmdb, os, sys, time
first = lmdb.open(sys.argv[1]); open(sys.argv[1] + '.open', 'w').close()
while not os.path.exists(sys.argv[2] + '.open'): time.sleep(0.1)
lmdb.open(sys.argv[2])`;
  const run = (host, names) => `plumpos run --now --nomig --on ${host} python3 both ${names} 2>>err`;
  const script = `${scriptFile('both', program)}${run('n1', 'a b')} & ${run('n2', 'b a')}; wait; cat err`;
  t.regex(await userShell(lab, 'lmdb-cycle')(script), /fails, because a job that may be waiting for this one has kept/);
});

concurrentTest('a job that waits for the LMDB database of a plain process says so, and then fails', async (t) => {
  const sh = userShell(lab, 'lmdb-notebook');
  const holder = await sh(`${CREATE}; ./job a open +1 ?end ${PUT} +2 </dev/null >/dev/null 2>&1 & echo $!`);
  const ended = sh.try(`set -f; plumpos run --now --on n1 ./job b ?1 open ${PUT}`);
  const waits = /waits until no other PC has \S+notebook\/db\/lock.mdb open \(readers .* run side by side\)/;
  await lab.until(
    () => sh('plumpos ps --why'),
    (why) => waits.test(why),
  );
  const { status, stderr } = await ended;
  await sh('touch end');
  await sh.until('ls 2', '2');
  t.is(status, 1);
  t.regex(stderr, waits);
  t.regex(stderr, new RegExp(`job \\(PID ${holder}\\) has kept the LMDB database .* a minute .*--home --nomig`));
  t.is(await sh(KEYS), 'a old');
});
