// Programs with locks of their own, which no file server sees, lose no update on several members.
import test from 'ava';
import { installPrograms, packedPrograms } from '../../helpers/lab/example-programs.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = new LabUnderTest();
const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;

test.before(async () => {
  if (!CAN_RUN_NATIVE) return;
  const [programs] = await Promise.all([
    packedPrograms(['parallel', 'python3-lmdb']),
    upForJobs(lab, ['n1', 'n2'], '--native'),
  ]);
  await installPrograms(lab, programs);
});
test.after.always(() => lab[Symbol.asyncDispose]());

nativeTest("with --own-hostname, GNU parallel's sem keeps the jobs of a sweep apart", async (t) => {
  const job = `#!/bin/sh
export PARALLEL_HOME=$PWD XDG_CACHE_HOME=$PWD
exec sem --will-cite --fg --id counter 'n=$(cat count); sleep 1; echo $((n + 1)) >count'`;
  // sem removes its lock file before it unlocks it, so three jobs can race even if every call is answered right.
  const sweep = 'for pair in 1 2 3; do plumpos batch --own-hostname ./job ::: 1 2; done';
  t.is(await userShell(lab, 'sem')(`${scriptFile('job', job)}echo 0 >count; ${sweep}; cat count`), '6');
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

/**
 * Steps are separated by spaces: `open`, `close`, `read`, `begin`, `commit`, `flush` to write the lock file back, `+FILE`
 * to create a file and `?FILE` to wait for one.
 */
const LMDB_JOB = `#!/usr/bin/python3
import lmdb, os, sys, time
for step in sys.argv[2:]:
    if step == 'open': env = lmdb.open('db')
    elif step == 'close': env.close()
    elif step == 'read': env.begin().get(b'old')
    elif step == 'begin': change = env.begin(write=True)
    elif step == 'commit': change.put(sys.argv[1].encode(), b'x'); change.commit()
    elif step == 'flush': os.system('sync db/lock.mdb')
    elif step[0] == '+': open(step[1:], 'w').close()
    else:
        while not os.path.exists(step[1:]): time.sleep(0.02)`;
const PUT = 'begin commit';
/** The jobs by their names and hosts, each with its steps, and then the names of those that must succeed. */
const LMDB_CASES = {
  'the later of two writers fails': [{ a_n1: `open +1 ?2 ${PUT} +3`, b_n2: `?1 open +2 ?3 ${PUT}` }, 'a'],
  'a writer fails after a commit at home': [{ a_head: `open +1 ?2 ${PUT} +3`, b_n2: `?1 open +2 ?3 ${PUT}` }, 'a'],
  'a writer fails during a transaction at home': [
    { a_head: '?1 open begin +2 ?b.ended commit', b_n2: 'open begin +1 ?2 commit' },
    'a',
  ],
  'a writer fails whose mutex reaches home during a transaction there': [
    { a_head: '?1 open begin +2 ?b.ended commit', b_n2: 'open begin +1 ?2 flush commit' },
    'a',
  ],
  'a writer that creates a file during its transaction leaves no other one waiting': [
    { a_n1: 'open read begin +1 ?2 commit +3', b_n2: '?1 open +2 ?3 close open begin commit' },
    'a b',
  ],
  'a writer at home goes on from the commit of a node': [
    { a_head: `open +1 ?2 ${PUT} +3`, b_n2: `?1 open ${PUT} +2 ?3` },
    'a b',
  ],
  'a writer that opens later goes on from the last commit': [
    { a_n1: `open ${PUT} +1 ?2`, b_n2: `?1 open ${PUT} +2` },
    'a b',
  ],
  'writers on one member work beside readers that could write': [
    {
      a_n1: `?1 ?2 open +3 ?4 ${PUT}`,
      b_n1: `?3 open +4 ${PUT}`,
      reader_n2: '?1 open read +2 ?a.ended ?b.ended read',
      watcher_head: 'open read +1 ?a.ended ?b.ended read',
    },
    'a b reader watcher',
  ],
  'writers that reopen take turns': [
    { a_n1: `open ${PUT} close +1 ?2 open ${PUT}`, b_n2: `?1 open ${PUT} close +2` },
    'a b',
  ],
};

for (const [index, [title, [jobs, winners]]] of Object.entries(LMDB_CASES).entries())
  nativeTest(`no LMDB commit is lost with status 0: ${title}`, async (t) => {
    const sh = userShell(lab, `lmdb-${index}`);
    const runs = Object.entries(jobs).map(([key, steps]) => {
      const [name, host] = key.split('_');
      const run = `timeout 60 plumpos run --now --nomig --on ${host} ./job ${name} ${steps} 2>>err`;
      return `{ ${run} && echo ${name} >>succeeded; touch ${name}.ended; } &`;
    });
    await sh(`${scriptFile('job', LMDB_JOB)}set -f; ./job old open ${PUT}; ${runs.join('\n')} wait`);
    const keys = "import lmdb; print(*(key.decode() for key, _ in lmdb.open('db').begin().cursor()))";
    t.is(await sh('sort succeeded | xargs'), winners, await sh('cat err'));
    t.is(await sh(`python3 -c "${keys}"`), `${winners.replace(/ reader.*/, '')} old`);
    if (winners === 'a') t.regex(await sh('cat err'), /db\/data.mdb: another member writes this LMDB .*--only$/m);
  });
