// Jobs keep the mapped locks of Java and the pidfds of Go, and move to a cold host with another /proc.
import test from 'ava';
import { settled } from '../../helpers/jobs/faulty-move/blows.ts';
import { failAt, faultyAgents, goOn, hasFailedAt } from '../../helpers/lab/agents.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { userShell } from '../../helpers/lab/user-shell.ts';
import { copyProgram } from '../../helpers/policy/plain-lab.ts';

const PROGRAM = 'python3 ~/runtimes.py';
/** The home directories of a native lab are on an overlay, where a mapping keeps no lock. */
const LOCKED = '/tmp/locked.$$';
const STARTS = { 'on a node': 'plumpos run --on n1', 'at home': 'plumpos run --home', 'as a plain process': '' };
const SAVE = `id=$(plumpos checkpoint --stop --json $job | grep -o '"id":"[^"]*' | cut -d '"' -f 4)
[ -n "$id" ] || touch stop; wait $job; echo status $?`;

const lab = labForJobs();
let count = 0;
test.serial.before(() => copyProgram(lab, 'runtimes.py'));

/** Runs `steps` while the program waits, and returns their output and the program's. */
function whileWaiting(start, args, steps) {
  const script = `exec 2>&1; move() { plumpos migrate $job $1 >/dev/null; }
${start} ${PROGRAM} ${args} >out 2>err </dev/null & job=$!
until [ -s pid ] || ! kill -0 $job; do sleep 0.05; done
${steps}
touch stop; wait; cat out; grep -v 'was stopped' err || true`;
  return userShell(lab, `runtimes/${count++}`)(script);
}

for (const [where, start] of Object.entries(STARTS))
  for (const kind of ['bsd', 'ofd', 'shared'])
    test.serial(`a program that started ${where} keeps a lock (${kind}) for as long as its mapping`, async (t) => {
      const steps = `for node in n2 n1; do move $node; ${PROGRAM} probe ${kind} ${LOCKED}; done`;
      t.is(await whileWaiting(start, `mapped_lock ${kind} ${LOCKED}`, steps), 'held\nheld\nchecked');
    });

test.serial('a job leaves home while another process waits for the lock of its mapping', async (t) => {
  const steps = `flock ${LOCKED} echo free & until grep -q -- "-> .* $! " /proc/locks; do sleep 0.05; done; move n1; echo moved`;
  t.is(await whileWaiting(STARTS['at home'], `mapped_lock bsd ${LOCKED}`, steps), 'moved\nfree\nchecked');
});

test.serial('a job stays where it is if a mapping holds a lock on its shared memory', async (t) => {
  const output = await whileWaiting(STARTS['on a node'], 'mapped_lock bsd ../../../../dev/shm/f', 'move n2');
  t.regex(output, /cantmove: a mapping may hold a lock on \/dev\/shm\/f that cannot be passed on.*checked$/s);
});

test.serial('a job sees a disk below /run/media wherever it runs, and nothing else of /run', async (t) => {
  const disk = '/run/media/alice/DATA';
  await lab.on('head', 'sh', '-ec', `mkdir -p ${disk}; mount -t tmpfs -o uid=$(id -u alice),mode=700 disk ${disk}`);
  t.teardown(() => lab.on('head', 'sh', '-c', `umount -l ${disk}; rm -r /run/media`));
  const script = `exec 2>&1; seq 3 >${disk}/a.csv; top=$PWD; cd ${disk}
plumpos run --on n1 sh -c 'exec 3<a.csv; touch started; until [ -e go ]; do sleep 0.05; done; cat <&3 >b.csv; ls /run' & job=$!
until [ -e started ] || ! kill -0 $job; do sleep 0.05; done
for member in n2 head n1; do plumpos migrate $job $member >/dev/null; done
touch go; wait $job; cat b.csv; cd $top
plumpos run --on n2 sh -c 'echo ${disk}/*.csv'`;
  t.is(await userShell(lab, 'runtimes/media')(script), `media\n1\n2\n3\n${disk}/a.csv ${disk}/b.csv`);
  const plain = await userShell(lab, 'runtimes/media').try('plumpos mounts --add /run/media/alice');
  t.regex(plain.stderr, /is in \/run, which no job gets/);
});

for (const where of ['on a node', 'at home']) {
  test.serial(`a job that was saved ${where} takes the lock of its mapping again`, async (t) => {
    const probe = `${PROGRAM} probe bsd ${LOCKED}`;
    const steps = `${SAVE}; flock ${LOCKED} echo free; plumpos resume $id 2>/dev/null &
until plumpos ps | grep -q running || ! kill -0 $!; do sleep 0.1; done; ${probe}`;
    t.is(await whileWaiting(STARTS[where], `mapped_lock bsd ${LOCKED}`, steps), 'status 75\nfree\nheld\nchecked');
  });

  test.serial(`a job that was saved ${where} resumes although its locked file in /tmp is gone`, async (t) => {
    const steps = `${SAVE}; rm -r /tmp/statistics; plumpos resume $id 2>>err & job=$!
until plumpos ps | grep -q running || ! kill -0 $job; do sleep 0.1; done; move n1 2>/dev/null; move n2`;
    const start = `mkdir /tmp/statistics; ${STARTS[where]}`;
    t.regex(await whileWaiting(start, 'mapped_lock bsd /tmp/statistics/PID', steps), /^status 75\nchecked/);
  });
}

test.serial('a job does not resume without a locked file that may be its result', async (t) => {
  const steps = `${SAVE}; mv ${LOCKED} result; touch stop; plumpos resume $id; plumpos checkpoint --remove $id`;
  t.regex(
    await whileWaiting(STARTS['on a node'], `mapped_lock bsd ${LOCKED}`, steps),
    /\/locked.\d+ was deleted or renamed since/,
  );
});

for (const where of ['on a node', 'at home'])
  test.serial(
    `a job ${where} is not stopped at a checkpoint if a mapping holds its lock on a system file`,
    async (t) => {
      const steps = 'plumpos ps --why; plumpos checkpoint --stop $job';
      const output = await whileWaiting(STARTS[where], 'system_lock /etc/passwd', steps);
      t.regex(output, /(a mapping may hold a lock on \/etc\/passwd .*){2}checked$/s);
    },
  );

for (const where of ['on a node', 'at home'])
  test.serial(`a job stays ${where} if only one of two mappings of a file holds its lock`, async (t) => {
    const output = await whileWaiting(STARTS[where], `other_mapping mapping ${LOCKED}`, 'plumpos ps --why; move n2');
    t.regex(output, /(cantmove: a mapping may hold a lock on \/tmp\/locked.*){2}checked$/s);
  });

test.serial('a job stays at home if a mapping and a descriptor hold equal shared locks', async (t) => {
  const output = await whileWaiting(STARTS['at home'], `two_readers ${LOCKED}`, 'move n2');
  t.regex(output, /holds a lock on a mapped file that it has opened twice.*checked$/s);
});

test.serial('ps --why does not prolong a lock that a running job releases by closing its file', async (t) => {
  const steps = 'for i in $(seq 30); do plumpos ps --why; done | grep -c cantmove';
  t.is(await whileWaiting(STARTS['on a node'], `lock_again ${LOCKED}`, steps), '0\nchecked');
});

for (const kind of ['bsd', 'ofd'])
  test.serial(`a mapping keeps a lock (${kind}) whose descriptor is closed after two moves`, async (t) => {
    t.is(await whileWaiting(STARTS['on a node'], `late_close ${kind} ${LOCKED}`, 'move n2; move n1'), 'held\nchecked');
  });

test.serial('a job stays if its lock could belong to a descriptor or to a mapping from another open', async (t) => {
  const output = await whileWaiting(STARTS['on a node'], `other_mapping descriptor ${LOCKED}`, 'move n2');
  t.regex(output, /holds a lock on a mapped file that it has opened twice.*checked$/s);
});

test.serial('a job moves and is saved with pidfds of its children, and with a file in an epoll set', async (t) => {
  const steps = `move n2; move home; ${SAVE}; plumpos resume $id 2>/dev/null &`;
  t.is(await whileWaiting(STARTS['on a node'], 'pidfds', steps), 'status 75\nchecked');
});

test.serial('the target hides a file of /proc for which the source had no mask', async (t) => {
  const sh = userShell(lab, 'runtimes/masks');
  const script = 'echo $$ >pid; until [ -e stop ]; do sleep 0.1; done; wc -c </proc/swaps';
  const job = sh(`plumpos run --home sh -c '${script}'`);
  await sh.until('grep -c . pid', '1');
  const unmask = `for task in /proc/[0-9]*; do
  ! grep -qs '^NSpid:.*[0-9][[:space:]]${await sh('cat pid')}$' $task/status || nsenter -m -p -t \${task#/proc/} umount -v /proc/swaps
done 2>&1`;
  t.regex(await lab.on('head', 'sh', '-c', unmask), /unmounted/);
  await sh('plumpos migrate $(cat pid) n1 && plumpos migrate $(cat pid) n2; status=$?; touch stop; exit $status');
  t.is(await job, '0');
});

test.serial('a cold host reads the libraries before the pause', async (t) => {
  await faultyAgents(lab, ['head']);
  await settled(lab);
  const received = async () => Number(await lab.on('n2', 'cat', '/sys/class/net/eth0/statistics/rx_bytes'));
  await failAt(lab, 'head', [{ place: 'home.restore', action: 'hold' }]);
  const job = whileWaiting(STARTS['on a node'], 'libraries', 'move n2');
  await lab.until(() => hasFailedAt(lab, 'head', 'home.restore'), Boolean);
  const before = await received();
  await goOn(lab, 'head');
  t.is(await job, 'checked');
  const bytes = (await received()) - before;
  t.log(bytes);
  t.true(bytes < 8e6, `n2 has received ${bytes} bytes since the restore began, and the libraries have 32 MB`);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
