// Hosts keep what they have read and pass it on, and a batch says what it has cost home's link.
import test from 'ava';
import { checkOn, growthOf, INPUT_BYTES, testPassedBlocks } from '../../helpers/jobs/link-cases.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { userShell } from '../../helpers/lab/user-shell.ts';

const MODULES = 300;
const IMPORT_ALL = `env/bin/python -I -c 'print(sum(__import__("m%d" % i).x for i in range(1, ${MODULES + 1})))'`;
const SUM = (MODULES * (MODULES + 1)) / 2;

const lab = labForJobs();
const sh = userShell(lab, 'link');
const setLinger = (seconds: number) => lab.on('head', 'plumpos', 'ctl', 'set', 'linger', `${seconds}`);
/** Root on n1 reads a file of each mounted volume, as a host that misuses its access would. */
const readOnNode = () => lab.on('n1', 'sh', '-c', 'cat /run/plumpos/files/*/0/etc/passwd 2>&1 | head -n 1');
const untilResting = () => lab.until(readOnNode, (output) => output.includes('Permission denied'));

test.serial.before(() =>
  sh(`head -c ${INPUT_BYTES} /dev/urandom >input; python3 -m venv --without-pip env; cd env/lib/*/site-packages
for i in $(seq ${MODULES}); do echo "x = $i" >m$i.py; done; cd -; ${IMPORT_ALL}`),
);

testPassedBlocks(lab);

test.serial('after the linger a host has no access, keeps its input, and sees a change of equal times', async (t) => {
  await sh(`echo old >setting; ${checkOn('n1', 'input setting')}`);
  await setLinger(1);
  t.teardown(() => setLinger(30));
  await untilResting();
  await sh('touch -r setting stamp; echo new 1<>setting; touch -r stamp setting');
  const bytes = await growthOf(lab, 'bytes', () => sh(checkOn('n1', 'input setting')));
  t.true(bytes < INPUT_BYTES / 2, `${bytes} bytes`);
});

for (const [what, command] of Object.entries({ 'a job': 'run --on n1', 'a batch': 'batch --only n1' }))
  test.serial(`Ctrl-C on ${what} ends the access of its host, but not the cache`, async (t) => {
    await setLinger(3600);
    t.teardown(() => setLinger(30));
    // A shell would make a background command ignore the signal.
    const interrupt = `import os, signal, subprocess, sys, time
job = subprocess.Popen(sys.argv[1:], start_new_session=True, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
while not os.path.exists("ready"): time.sleep(0.05)
os.killpg(job.pid, signal.SIGINT); job.wait()`;
    await sh(`echo 'cksum input >/dev/null; exec sh -c ": >ready; exec sleep 1000" <input' >wait.sh; rm -f ready
python3 -c '${interrupt}' plumpos ${command} sh wait.sh ::: 1`);
    await untilResting();
    const bytes = await growthOf(lab, 'bytes', () => sh(checkOn('n1', 'input')));
    t.true(bytes < INPUT_BYTES / 2, `${bytes} bytes`);
  });

test.serial('a batch that waits for round trips says so, and suggests the declaration that ends it', async (t) => {
  const job = () => sh(`plumpos run --on n1 ${IMPORT_ALL}`);
  const batch = () => sh(`plumpos batch --summary --only n1 -j1 ./import-all ::: 1 2 3 2>&1 >/dev/null`);
  await sh(`cat >import-all <<'END'\n#!/bin/sh\nexec ${IMPORT_ALL}\nEND\nchmod +x import-all`);
  await job();
  await lab.ok('link', '20ms', 'head');
  t.teardown(() => lab.ok('link', 'full', 'head'));
  // TCP remembers its shortest delay for minutes, so the host needs a new server.
  await setLinger(0);
  await lab.until(readOnNode, (output) => output.includes('No such file'));
  await setLinger(30);
  await sh('plumpos mounts --installed env');
  await job();
  await sh('plumpos mounts --remove env');
  const summary = await batch();
  t.regex(summary, /your hosts read [\d.]+ MB from this PC, and waited for \d+ round trips\n/);
  t.regex(summary, /the round trips were the limit/);
  await sh(/to save round trips, run: (plumpos mounts --installed \/home\/alice\/link\/env)$/.exec(summary)![1]!);
  await job();
  t.true((await growthOf(lab, 'roundTrips', job)) < MODULES / 2);
  t.notRegex(await batch(), /--installed/);
  await sh('echo "x = 1001" >$(echo env/lib/*/site-packages)/m1.py');
  t.is(await job(), `${SUM + 1000}`);
});

test.serial('a batch that fills the link says so', async (t) => {
  await lab.ok('link', '8mbit', 'head');
  t.teardown(() => lab.ok('link', 'full', 'head'));
  const batch = 'head -c 12M /dev/urandom >large; plumpos batch --summary --only n1 cksum ::: large 2>&1';
  t.regex(await sh(batch), /your hosts read 1\d MB .*\nplumpos batch: this PC's link was the limit/);
});

test.serial('mounts lists and removes declarations, keeps its JSON, and refuses shared places', async (t) => {
  t.regex(await sh('plumpos mounts'), /^\/home\/alice\/link\/env +installed$/);
  t.is(await sh('plumpos mounts --json; plumpos mounts --installed --json'), '[]\n["/home/alice/link/env"]');
  for (const words of ['~', '/home', '/', '/tmp', '/run', 'input', 'missing', '--add env', '--remove /usr']) {
    const { status, stderr } = await sh.try(`plumpos mounts --installed ${words}`);
    t.deepEqual([status, stderr.includes('plumpos')], [2, true], words);
  }
  t.is((await sh.try('plumpos mounts --remove env /usr')).status, 2);
  t.is(await userShell(lab, '.', 'bob')('plumpos mounts --installed --json'), '[]');
  await sh('plumpos mounts --add env; plumpos mounts --remove env');
  t.is(await sh('plumpos mounts --json; plumpos mounts --installed --json'), '[]\n[]');
});

testNothingLeftBehind(lab, ['n1', 'n2']);
