// A job that the user has ended while the head was offline changes no file when the head returns.
import test from 'ava';
import { killAgent } from '../../helpers/lab/agents.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { AWAIT_RELEASE, goOffline, goOnline, releaseJobs, untilWaiting } from '../../helpers/lab/offline.ts';
import { inOwnGroup, scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const NODES = ['n1', 'n2'];

function start(sh, name, script, host = 'n1') {
  const run = `plumpos run --now --nomig --on ${host} ./${name} 2>>${name}.err`;
  const ended = sh.try(`${scriptFile(name, script)}${inOwnGroup(name)} ${run} & wait $!`);
  return async () => [(await ended).status, await sh(`cat ${name}.err`)];
}

/** The write is acknowledged and waits on the host, and so does the rename after it. */
const writer = (name, before = '') => `#!/bin/bash
${before}
exec 3>>${name}.out; echo old >${name}.part; ${AWAIT_RELEASE}
echo old >&3; mv ${name}.part ${name}.result`;

const mapper = (file, row) => `#!/usr/bin/python3
import mmap, os
memory = mmap.mmap(os.open('${file}', os.O_RDWR), 0); memory[0]
os.system('${AWAIT_RELEASE}')
memory[${row}] = ord('x')`;

test.serial('forget and a killed deputy cost only their jobs, also after restarts of the agents', async (t) => {
  const sh = userShell(lab, 'forget');
  await sh('echo .. >shared; echo .. >own');
  const forgotten = start(sh, 'forgotten', writer('forgotten', 'exec 9>lock; flock 9'));
  const killed = start(sh, 'killed', writer('killed'));
  const kept = start(sh, 'kept', writer('kept'));
  const mappers = [mapper('shared', 0), mapper('shared', 1), mapper('own', 0)].map((text, i) =>
    start(sh, `map${i}`, text),
  );
  await untilWaiting(lab, NODES, 6);
  await goOffline(lab);
  await releaseJobs(lab, NODES);
  await sh('kill -KILL $(cat killed.pid); for job in forgotten map0; do plumpos forget $(cat $job.pid); done');
  t.deepEqual([(await forgotten())[0], (await killed())[0]], [125, 137]);
  await sh('flock -n lock true; for job in forgotten killed; do echo new | tee $job.out >$job.result; done');
  for (const name of ['head', 'n1']) await lab.on(name, 'sh', '-c', killAgent(name === 'head'));
  await goOnline(lab);
  t.is((await kept())[0], 0);
  t.regex((await mappers[1]()).join(), /^125,.*shares a mapping of \S*shared with another job/s);
  t.is((await mappers[2]())[0], 0);
  await lab.until(
    () => lab.on('n1', 'sh', '-c', 'ls /run/plumpos/guests/*/record.json | xargs -r grep -l running | wc -l'),
    (count) => count === '0',
  );
  t.is(
    await sh('cat forgotten.out forgotten.result killed.out killed.result kept.out kept.result shared own | xargs'),
    'new new new new old old .. x.',
  );
});

test.serial('a waiting signal comes before the changes that a job has queued', async (t) => {
  const sh = userShell(lab, 'signals');
  const terminated = start(sh, 'terminated', writer('terminated'));
  const child = `#!/usr/bin/perl
open my $out, '>>', 'wrapped.out'; if (!fork) { exec 'sh', '-c', '${AWAIT_RELEASE}' } wait;
syswrite $out, "old\\n"; close $out; open $out, '>', 'wrapped.result'`;
  await sh(scriptFile('child', child));
  const wrapped = start(sh, 'wrapped', `#!/bin/bash\ntrap 'echo saved >wrapped.state; exit 3' INT\n./child`, 'n2');
  const python = start(
    sh,
    'python',
    `#!/usr/bin/python3
import subprocess, time
try:
    subprocess.run('${AWAIT_RELEASE}', shell=True); time.sleep(1000)
except KeyboardInterrupt:
    print('saved', file=open('python.state', 'w'), flush=True)`,
  );
  await untilWaiting(lab, NODES, 3);
  await goOffline(lab);
  await releaseJobs(lab, NODES);
  const refused = await sh.try('plumpos kill $(cat python.pid)');
  t.regex(refused.stderr, /its host n1 does not answer.*'plumpos forget \d+' gives the job up/s);
  await sh('kill -TERM $(cat terminated.pid); kill -INT -$(cat wrapped.pid) -$(cat python.pid)');
  await sh.until(`cat *.err | grep -c "signal waits for n., .*'plumpos forget [0-9]*' gives the job up"`, '3');
  await sh('for job in terminated wrapped; do echo new | tee $job.out >$job.result; done');
  await lab.on('head', 'sh', '-c', killAgent(true));
  await goOnline(lab);
  t.regex((await terminated()).join(), /^143,.*the signal has ended the job/s);
  t.deepEqual([(await wrapped())[0], (await python())[0]], [3, 0]);
  t.is(
    await sh('cat terminated.out terminated.result wrapped.out wrapped.result *.state | xargs'),
    'new new new new saved saved',
  );
});

test.serial('Ctrl-C ends a shell without a trap before its redirections and its next command', async (t) => {
  const sh = userShell(lab, 'shells');
  await sh(
    scriptFile('sim', `#!/usr/bin/perl\nif (!fork) { exec 'sh', '-c', '${AWAIT_RELEASE}' } wait; print "old\\n"`),
  );
  const bash = start(sh, 'bash', '#!/bin/bash\n./sim >bash.part && mv bash.part bash.out; :');
  const dash = start(sh, 'dash', '#!/bin/dash\nresult=$(./sim); echo $result >dash.out', 'n2');
  await untilWaiting(lab, NODES, 2);
  await goOffline(lab);
  await releaseJobs(lab, NODES);
  await sh('kill -INT -$(cat bash.pid) -$(cat dash.pid)');
  await sh.until('cat *.err | grep -c "signal waits for"', '2');
  await sh('echo new | tee bash.out >dash.out');
  await goOnline(lab);
  t.deepEqual([(await bash())[0], (await dash())[0]], [130, 130]);
  t.is(await sh('cat bash.out dash.out | xargs'), 'new new');
});

const SIM = `#!/usr/bin/python3
import os, sys
run = open('run').read()
with open('out.' + sys.argv[1], 'a') as out:
    if run == 'old\\n': os.system('${AWAIT_RELEASE}')
    out.write(run)`;

test.serial("a batch's new try replaces an interrupted one, and waits for any other", async (t) => {
  const sh = userShell(lab, 'tries');
  await sh(`${scriptFile('sim', SIM)}echo old >run`);
  const batch = (only, input) => `plumpos batch --only ${only} ./sim ::: ${input}`;
  const first = [1, 2].map((n) => sh.try(`${inOwnGroup(`first${n}`)} ${batch(`n${n}`, n)}`));
  await untilWaiting(lab, NODES, 2);
  await goOffline(lab);
  await releaseJobs(lab, NODES);
  // Only the deputy gets the signal, so the job sees no SIGTERM from its batch.
  await sh(`kill -INT $(plumpos ps | awk '$2 == "n1" { print $1 }'); echo new >run`);
  await sh(`timeout 60 ${batch('head', 1)}`);
  const second = sh.try(`${batch('head', 2)} 2>>second.err`);
  await sh.until("grep -c 'waits for its earlier try on n2, which does not answer' second.err", '1');
  await goOnline(lab);
  const statuses = (await Promise.all([...first, second])).map(({ status }) => status);
  t.deepEqual(statuses, [1, 0, 0]);
  t.is(await sh('cat out.1; echo; cat out.2'), 'new\n\nold\nnew');
});

test.serial('a job that waits for a lock does not get it while the head is offline', async (t) => {
  const sh = userShell(lab, 'waiter');
  const holder = sh(`flock lock sh -c 'touch held; until [ -e release ]; do sleep 0.1; done'`);
  await sh.until('ls held', 'held');
  const waiter = start(sh, 'waiter', `#!/bin/sh\nflock lock touch mine & ${AWAIT_RELEASE}; wait`);
  await untilWaiting(lab, NODES, 1);
  await goOffline(lab);
  await releaseJobs(lab, NODES);
  await sh('touch release');
  await holder;
  t.is((await sh.try('sleep 1; flock -n lock true')).status, 0);
  await goOnline(lab);
  t.deepEqual([(await waiter())[0], await sh('ls mine')], [0, 'mine']);
});

test.serial('a job whose write has failed stays fenced after a move, and can still clean up', async (t) => {
  const sh = userShell(lab, 'moved');
  await sh('mkdir disk scratch; echo input >input; touch marker');
  await lab.on('head', 'sh', '-c', 'mount -t tmpfs -o size=4k,mode=1777 tmpfs ~alice/moved/disk');
  await sh.try('cat /dev/zero >disk/filler');
  const script = `#!/bin/bash
mkdir lock; seq 1000 | tee $TMPDIR/own >made; echo lost >disk/out.part; ${AWAIT_RELEASE}
mv disk/out.part disk/out; touch done; rm input marker made; rm disk/out.part $TMPDIR/own; rmdir lock; echo last words >&2`;
  const job = sh.try(
    `${scriptFile('job', script)}TMPDIR=$PWD/scratch plumpos run --on n1 ./job 2>err & echo $! >pid; wait $!`,
  );
  await untilWaiting(lab, NODES, 1);
  t.regex((await sh.try('plumpos checkpoint $(cat pid)')).stderr, /its home has refused a write/);
  await sh('plumpos migrate $(cat pid) n2');
  await releaseJobs(lab, ['n2']);
  t.is((await job).status, 1);
  t.is(await sh('echo * disk/* scratch/*'), 'disk err input job made marker pid scratch disk/filler scratch/*');
  t.regex(await sh('cat err'), /\nlast words\n.*disk\/out.part: No space left on device$/);
  await lab.on('head', 'sh', '-c', 'umount -l ~alice/moved/disk');
});

testNothingLeftBehind(lab, NODES);
