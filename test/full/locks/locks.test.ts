// Jobs on several members that share a mapped file, a directory's lock or a lock's name are right, or one of them fails.
import test from 'ava';
import { until } from '../../helpers/jobs/unreached-cases.ts';
import { killAgent } from '../../helpers/lab/agents.ts';
import { labForJobs, testNothingLeftBehind, untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';
import { compileFixture } from '../../helpers/policy/plain-process.ts';

const lab = labForJobs();

/** `meet(STEP)` waits until the other job has reached that step, and `me` is 1 or 2. */
const PRELUDE = `#!/usr/bin/python3
import ctypes, mmap, multiprocessing, os, socket, sys, time
me = int(sys.argv[1]); libc = ctypes.CDLL(None)
def meet(step):
    open(f'{step}{me}', 'w').close()
    while not os.path.exists(f'{step}{3 - me}'): time.sleep(0.05)`;

/** Runs a Python program on n1 and n2 at once. */
async function onBoth(directory, program, options = '') {
  const sh = userShell(lab, directory);
  const statuses = await sh(`${scriptFile('job', `${PRELUDE}\n${program}`)}head -c 4096 /dev/zero >cells
    for n in 1 2; do { plumpos run --now --nomig ${options || '--on n$n'} ./job $n 2>>err; echo $?; } & done | sort | xargs`);
  return { statuses, errors: await sh('cat err') };
}

// A new file would send the store home, so each job reports it through a file that exists already.
const COUNT_IN_ONE_CELL = `cells = mmap.mmap(os.open('cells', os.O_RDWR), 0); report = os.open(f'stored{me}', os.O_WRONLY | os.O_CREAT)
meet('mapped'); time.sleep(1); cells[0] += me; os.write(report, b'x'); os.fsync(report)
while os.path.getsize(f'stored{3 - me}') == 0: time.sleep(0.05)`;

test.serial('a job that writes over the bytes of another member in a mapped file fails, and names it', async (t) => {
  const { statuses, errors } = await onBoth('same-cells', COUNT_IN_ONE_CELL);
  t.is(statuses, '0 1');
  t.regex(errors, /same-cells\/cells: another PC has changed the same part of this mapped file/);
});

test.serial("a lost count in the usage statistics of Go's tools fails no job", async (t) => {
  t.deepEqual(await onBoth('.config/go/telemetry/local', COUNT_IN_ONE_CELL), { statuses: '0 0', errors: '' });
});

test.serial('a mutex in a mapped file that two members use fails a job', async (t) => {
  const program = `cells = mmap.mmap(os.open('cells', os.O_RDWR), 0)
mutex = ctypes.byref(ctypes.c_char.from_buffer(cells)); kind = ctypes.create_string_buffer(8)
if me == 1:
    libc.pthread_mutexattr_setpshared(kind, 1); libc.pthread_mutex_init(mutex, kind); cells.flush()
meet('created')
for turn in range(3):
    libc.pthread_mutex_lock(mutex); time.sleep(0.1); libc.pthread_mutex_unlock(mutex)`;
  const { statuses, errors } = await onBoth('mutex', program);
  t.not(statuses, '0 0');
  t.regex(errors, /the mutex in \S+\/cells does not keep other PCs out|cells: another PC has changed the same part/);
});

test.serial('numbers that look like a mutex fail no job', async (t) => {
  const program = `import fcntl
file = open('cells', 'r+b'); cells = memoryview(mmap.mmap(file.fileno(), 0)).cast('q'); meet('mapped')
for turn in range(100):
    fcntl.flock(file, fcntl.LOCK_EX); cells[5] += 1; fcntl.flock(file, fcntl.LOCK_UN); time.sleep(0.002)`;
  t.deepEqual(await onBoth('numbers', program), { statuses: '0 0', errors: '' });
  t.is(await userShell(lab, 'numbers')('od -An -j40 -N8 -td8 cells'), '200');
});

test.serial('under a lock, a job reads what a plain process stores, for longer than any cache lasts', async (t) => {
  const program = `import fcntl
file = open('cells', 'r+b' if me == 1 else 'rb'); cells = mmap.mmap(file.fileno(), 0, prot=3 if me == 1 else 1)
lock = open('lock', 'w')
for turn in range(1, 21):
    fcntl.flock(lock, fcntl.LOCK_EX)
    if me == 1: cells[0] = turn
    fcntl.flock(lock, fcntl.LOCK_UN); meet(f'stored{turn}-'); fcntl.flock(lock, fcntl.LOCK_EX)
    assert cells[0] == turn
    fcntl.flock(lock, fcntl.LOCK_UN); meet(f'read{turn}-'); time.sleep(2 if turn < 20 else 0)`;
  const both = 'timeout 120 ./job 1 >/dev/null 2>&1 & plumpos run --nomig --on n1 ./job 2';
  const script = `${scriptFile('job', `${PRELUDE}\n${program}`)}head -c 4096 /dev/zero >cells; ${both}`;
  t.like(await userShell(lab, 'long-reader').try(script), { status: 0, stderr: '' });
});

const HOLD = "meet('held'); time.sleep(1.5)";
const SEMAPHORE = `libc.sem_open(b'/plumpos-test-lock', os.O_CREAT, 0o600, 1); ${HOLD}`;
const SOCKET = `held = socket.socket(socket.AF_UNIX); held.bind('\\0test-lock'); ${HOLD}`;

test.serial('two jobs with one named semaphore do not both succeed, unless they stay at home', async (t) => {
  const { statuses, errors } = await onBoth('semaphore', SEMAPHORE);
  t.not(statuses, '0 0');
  t.regex(errors, /the semaphore \/dev\/shm\/sem.plumpos-test-lock does not keep it apart .*--home --nomig/);
  const atHome = await onBoth('semaphore-at-home', `${SEMAPHORE}; libc.sem_unlink(b'/plumpos-test-lock')`, '--home');
  t.deepEqual(atHome, { statuses: '0 0', errors: '' });
  const placed = '$([ $n = 1 ] && echo --home || echo --on n1)';
  const mixed = await onBoth('semaphore-mixed', SEMAPHORE, placed);
  const bystander = await onBoth('semaphore-unused', `if me == 2: ${SEMAPHORE}\nelse: ${HOLD}`, placed);
  await lab.on('head', 'rm', '/dev/shm/sem.plumpos-test-lock');
  t.deepEqual([mixed.statuses, bystander.statuses], ['0 1', '0 0']);
});

test.serial('two jobs with one abstract socket do not both succeed, but one after the other does', async (t) => {
  const { statuses, errors } = await onBoth('abstract', SOCKET);
  t.not(statuses, '0 0');
  t.regex(errors, /the abstract socket @test-lock does not keep it apart .*--net host/);
  const inTurn = 'for n in 1 2; do plumpos run --on n$n ./job $n || exit; done';
  t.like(await userShell(lab, 'abstract').try(inTurn), { status: 0, stderr: '' });
});

test.serial('a name counts among hundreds of others, and a job fails if its names cannot be compared', async (t) => {
  const many = (count) => `for n in range(${count}): open(f'/dev/shm/sem.{me}-{n}', 'w').close()\ntime.sleep(1.5)\n`;
  t.regex((await onBoth('many-names', many(500) + SOCKET)).errors, /^.*@test-lock does not keep it apart/);
  t.like(await onBoth('too-many-names', many(5000)), { statuses: '1 1' });
  const table = '/dev/shm/plumpos-names-$(id -u alice)';
  await lab.on('head', 'sh', '-c', `rm ${table} && touch ${table}`);
  t.teardown(() => lab.on('head', 'sh', '-c', `rm ${table}`));
  const { statuses, errors } = await onBoth('foreign-table', SOCKET);
  t.is(statuses, '1 1');
  t.regex(errors, /@test-lock cannot be noted/);
});

test.serial("the names of Python's multiprocessing and of X servers fail no job", async (t) => {
  const program = `lock = multiprocessing.get_context('spawn').Lock()
display = socket.socket(socket.AF_UNIX); display.bind('\\0/tmp/.X11-unix/X99'); ${HOLD}`;
  t.deepEqual(await onBoth('harmless-names', program), { statuses: '0 0', errors: '' });
});

test.serial('a flock on a directory holds against a plain process through moves and a resume', async (t) => {
  const sh = userShell(lab, 'held-directory');
  const probe = () => sh('flock -n . echo free || echo held');
  const job = `flock . sh -c 'touch locked; ${until('[ -e go ]')}'`;
  const pid = await sh(`plumpos run --on n1 ${job} </dev/null >/dev/null 2>&1 & echo $!`);
  await sh.until('ls locked', 'locked');
  for (const member of ['n2', 'head', 'n1']) {
    t.is(await probe(), 'held');
    await sh(`plumpos migrate ${pid} ${member}`);
  }
  t.is(await sh('plumpos run --on n2 flock -n . echo free || echo held'), 'held');
  const { id } = JSON.parse(await sh(`plumpos checkpoint ${pid} --stop --json`));
  await sh.until('flock -n . echo free', 'free');
  await sh(`(plumpos resume ${id} --on n2; echo $? >status) </dev/null >/dev/null 2>&1 &`);
  await sh.until('plumpos ps --json | grep -c \'"running"\'', '1');
  t.is(await probe(), 'held');
  await sh('touch go');
  await sh.until('cat status', '0');
  t.is(await probe(), 'free');
});

test.serial("a job's wait for a directory ends with its timeout, and shared locks coexist", async (t) => {
  const sh = userShell(lab, 'awaited-directory');
  t.is(await sh('flock -o . plumpos run --on n1 flock -w 0.5 -E 7 . true; echo $?'), '7');
  t.is(await sh('flock -o -s . plumpos run --on n1 flock -n -s . echo shared'), 'shared');
  t.regex(await sh('exec 9<.; flock 9; plumpos run --on n1 flock 9 2>&1; true'), /does not get descriptor 9/);
});

test.serial(
  'a lock of a directory that no other job can see fails, unless the job has made the directory',
  async (t) => {
    const script = `for directory in /dev/shm /run /mfs/n1 /dev/shm/own; do
    plumpos run --on n1 sh -c "mkdir /dev/shm/own; flock $directory true" 2>/dev/null && echo $directory; done`;
    t.is(await userShell(lab, 'private-directories')(script), '/dev/shm/own');
  },
);

test.serial('a fast timer does not keep a job from locking a directory', async (t) => {
  await lab.ok('link', '3ms', 'n1');
  t.teardown(() => lab.ok('link', 'full', 'n1'));
  const program = `import fcntl, os, signal
signal.signal(signal.SIGALRM, lambda *_: None); signal.siginterrupt(signal.SIGALRM, False); fd = os.open('.', 0)
signal.setitimer(signal.ITIMER_REAL, 0.002, 0.002)
for operation in [fcntl.LOCK_EX, fcntl.LOCK_UN] * 5: fcntl.flock(fd, operation)
signal.setitimer(signal.ITIMER_REAL, 0)`;
  const script = `${scriptFile('job', program)}timeout 60 plumpos run --on n1 python3 job`;
  t.like(await userShell(lab, 'timer').try(script), { status: 0, stderr: '' });
});

test.serial('a member inside a seccomp sandbox runs jobs, but takes none that may lock a directory', async (t) => {
  await lab.ok('copy', await compileFixture(lab.folder, 'sandboxed'), 'n2:/usr/bin/sandboxed');
  await lab.on('n2', 'sed', '-i', 's|^exec /usr/bin/node|exec sandboxed /usr/bin/node|', '/usr/lib/plumpos/boot/agent');
  await lab.on('n2', 'sh', '-c', killAgent(false));
  const sh = userShell(lab, 'sandboxed');
  await sh.until('plumpos run --on n2 flock file echo locked', 'locked');
  await untilAllCanMigrate(lab);
  const job = `sh -c 'touch runs; until [ -e go ]; do sleep 0.1; done; flock . true'`;
  for (const start of [`plumpos run ${job}`, job]) {
    const script = `rm -f runs go; ${start} </dev/null >/dev/null 2>&1 & ${until('[ -e runs ]')}
      plumpos migrate $! n1 >/dev/null; plumpos migrate $! n2 2>&1; touch go; wait $!`;
    t.regex(await sh(script), /it may lock a directory, which a member inside a seccomp sandbox cannot pass on/);
  }
});

testNothingLeftBehind(lab, ['n1', 'n2']);
