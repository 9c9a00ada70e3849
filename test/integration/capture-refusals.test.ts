// Checks which processes are not captured, that they are left untouched, and the switches that users have.
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { step } from '#runtime/capture/core/step.ts';
import { inspect } from '#runtime/capture/inspect.ts';
import { readStat } from '#runtime/linux/process-state.ts';
import type { ProcessView } from '#runtime/model/process.ts';
import { HomeRig } from '../helpers/home-room.ts';
import { afterCount, capture, isDeputy, PlainProcess, until } from '../helpers/plain-process.ts';

const [USER, OTHER] = [1234, 1235];

let rig: HomeRig;
test.before(async () => {
  rig = await HomeRig.open();
});
test.after.always(() => rig[Symbol.asyncDispose]());

async function plumpos(args: string, uid = USER): Promise<string> {
  const { status, stdout, stderr } = await rig.sh(`plumpos ${args}`, { uid });
  return `${status} ${stdout}${stderr}`;
}

/** A command that runs some Python, and then count.py in the same process. */
function countAfter(code: string): string {
  const imports = 'import ctypes, fcntl, mmap, os, socket, time; libc = ctypes.CDLL(None)';
  return `python3 -c '${imports}\n${code}\nexec(open("count.py").read())'`;
}

/** A command that runs count.py as a script with `#!`, with one more line. */
function countInScript(line: string): string {
  return `{ echo '#!/usr/bin/python3'; echo '${line}'; cat count.py; } >script; chmod +x script; ./script`;
}

const WAIT_FOR_STOP = 'while not os.path.exists("stop"): time.sleep(0.02)';
const IN_CHILD = `if os.fork():\n ${WAIT_FOR_STOP}\n os.wait(); os._exit(0)`;
const AS_USER = `setpriv --reuid=${USER} --regid=${USER} --clear-groups`;
/** A filter of one instruction, which allows every call. */
const SECCOMP = `libc.prctl(38, 1, 0, 0, 0); code = ctypes.c_uint64(0x7fff000000000006)
libc.prctl(22, 2, (ctypes.c_uint64 * 2)(1, ctypes.addressof(code)))`;

const CASES: readonly (readonly [what: string, command: string, reason: RegExp, startedBy?: number])[] = [
  [
    "its parent's shared memory",
    countAfter(`memory = mmap.mmap(-1, 4096)\n${IN_CHILD}`),
    /shared memory \(\/dev\/zero\) with process \d+/,
  ],
  [
    'shared memory that has a name',
    countAfter(`import atexit; name = f"/dev/" + f"shm/results-{os.getpid()}"
f = open(name, "w"); atexit.register(os.unlink, name)`),
    /shared memory \(.*results-\d+\) that other processes can open by its name/,
  ],
  [
    'a file that another process has mapped',
    countAfter(`with open("f", "w+") as f: f.truncate(4096); memory = mmap.mmap(f.fileno(), 0)
if os.fork():\n ${WAIT_FOR_STOP}\n os.wait(); os._exit(0)`),
    /shared memory \(.*\/f\) with process \d+/,
  ],
  [
    'a read-only view of a file that another process has mapped',
    countAfter(`with open("f", "w+") as f: f.truncate(4096); memory = mmap.mmap(f.fileno(), 0)
if os.fork():\n ${WAIT_FOR_STOP}\n os.wait(); os._exit(0)
memory.close()
with open("f") as f: view = mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ)`),
    /shared memory \(.*\/f\) with process \d+/,
  ],
  ['a socket', countAfter('s = socket.socket(); s.bind(("127.0.0.1", 0))'), /descriptor 3 is a socket/],
  ['a device', countAfter('d = os.open("/dev/ptmx", os.O_RDWR)'), /device \/dev\/ptmx/],
  [
    'a Unix socket to its parent',
    countAfter(`a, b = socket.socketpair()
if os.fork():\n a.close()\n ${WAIT_FOR_STOP}\n os.wait(); os._exit(0)\nb.close()`),
    /descriptor 3 is a socket over which its program might pass descriptors/,
  ],
  [
    'descriptors that wait in a socket',
    countAfter('a, b = socket.socketpair(); socket.send_fds(a, [b"x"], [0])'),
    /descriptor 4 is a socket in which descriptors are waiting/,
  ],
  [
    'a lease',
    countAfter('f = open("f", "w"); fcntl.fcntl(f, fcntl.F_SETLEASE, fcntl.F_WRLCK)'),
    /it holds a lease on /,
  ],
  [
    'a locked file that an undumpable process has open',
    countAfter(`if os.fork():\n f = open("f", "w"); libc.prctl(4, 0, 0, 0, 0); open("g", "w")
 ${WAIT_FOR_STOP}\n os.wait(); os._exit(0)
while not os.path.exists("g"): time.sleep(0.02)
f = open("f", "w"); fcntl.lockf(f, fcntl.LOCK_EX)`),
    /process \d+, which cannot be paused, has the locked file .*\/f open/,
  ],
  [
    'a lock that only a mapping keeps',
    countAfter(`with open("count.py") as f: fcntl.flock(f, fcntl.LOCK_SH); libc.mmap(0, 4096, 1, 2, f.fileno(), 0)`),
    /it may hold a lock on a mapped file for which it has no descriptor/,
  ],
  [
    'a deleted file that its parent can write',
    countAfter(`f = open("f", "w+"); os.unlink("f")\n${IN_CHILD}`),
    /\/f was deleted, and process \d+ uses it too/,
  ],
  [
    'a deleted file that it may not read',
    `echo secret >f; chmod 600 f; exec 3>>f; rm f; exec ${AS_USER} python3 count.py`,
    /\/f was deleted, and its user cannot read it/,
    0,
  ],
  [
    "an exclusive lock on another user's file",
    countAfter('f = open("/etc/passwd"); fcntl.flock(f, fcntl.LOCK_EX)'),
    /it has locked \/etc\/passwd, which is not its user's/,
  ],
  [
    'a deleted file that its parent has opened by another name',
    countAfter(`f = open("f", "w+"); os.link("f", "g"); g = open("g", "w"); os.unlink("f"); os.unlink("g")
if os.fork():\n f.close()\n ${WAIT_FOR_STOP}\n os.wait(); os._exit(0)\ng.close()`),
    /\/f was deleted, and process \d+ uses it too/,
  ],
  [
    'a file that waits for its name',
    countAfter('unnamed = os.open("/tmp", os.O_TMPFILE | os.O_WRONLY)'),
    /is a file from O_TMPFILE/,
  ],
  [
    'a deleted file that has another name',
    countAfter('f = open("f", "w"); os.link("f", "g"); os.unlink("f")'),
    /\/f was deleted, but the file has another name/,
  ],
  ['a file that it could not reopen', countAfter('f = open("f", "w"); os.chmod("f", 0)'), /could not be opened again/],
  ['a result file in /dev/shm', 'python3 count.py /dev/shm/plumpos-result', /it uses \/dev\/shm\/plumpos-result: /],
  ['flock in its script', countInScript('lock = lambda: fcntl.flock(f, 2)'), /it uses flock: /],
  ['semget in its script', countInScript('find = lambda: semget(1, 1, 0)'), /it uses System V IPC: /],
  ['a half-read directory', countAfter('names = os.scandir(); next(names)'), /in the middle of reading the directory/],
  [
    'an input that another process reads too',
    countAfter(`f = open("count.py")\nif os.fork():\n ${WAIT_FOR_STOP}\n os.wait(); os._exit(0)`),
    /descriptor 3 \(.*count.py\) is shared with process \d+/,
  ],
  [
    "its parent's descriptor table",
    countAfter(`if libc.syscall(56, 0x400 | 17, 0, 0, 0, 0): os.wait(); os._exit(0)`),
    /shares its descriptor table with process \d+/,
  ],
  [
    'a System V semaphore',
    countAfter('import atexit; atexit.register(libc.semctl, libc.syscall(64, 0, 1, 0o600), 0, 0)'),
    /it may use the System V semaphore set \d+/,
  ],
  ['a tracer', countAfter('libc.ptrace(0, 0, 0, 0)'), /ptrace: process \d+ traces it/],
  ['the dumpable flag cleared', countAfter('libc.prctl(4, 0, 0, 0, 0)'), /it is not dumpable/],
  ['a seccomp filter', countAfter(SECCOMP), /confined by seccomp/],
  ['no_new_privs', 'setpriv --no-new-privs python3 count.py', /Landlock/],
  ['a namespace', `unshare --uts ${AS_USER} python3 count.py`, /namespaces of its own \(uts\)/, 0],
  [
    'a chroot',
    countAfter(`os.chroot("."); os.setgid(${USER}); os.setuid(${USER})
libc.prctl(4, 1, 0, 0, 0)`),
    /it runs in a chroot/,
    0,
  ],
];

for (const [what, command, reason, startedBy] of CASES)
  test.serial(`a process with ${what} is refused with the reason and runs on`, async (t) => {
    using plain = await PlainProcess.start(rig, command, startedBy);
    t.regex(await plumpos(`migrate ${plain.pid} best`), new RegExp(`^1 .*cantmove: .*${reason.source}`));
    t.is(afterCount(await plain.finish()), 'end\n');
  });

test.serial('state that only a frozen process shows is refused, and ps --why names it afterwards', async (t) => {
  const thread = `import subprocess, threading
start = lambda: subprocess.run(["setpriv", "--pdeathsig", "KILL", "sh", "-c", ": >started; exec sleep 1000"])
threading.Thread(target=start, daemon=True).start()
while not os.path.exists("started"): time.sleep(0.02)`;
  using plain = await PlainProcess.start(rig, `${countAfter(thread)} >/dev/null`);
  const reason = /cantmove: a child gets a signal when the thread that has started it exits/;
  t.regex(await capture(rig, plain.pid), reason);
  t.regex(await plumpos('ps --all --why'), reason);
});

test.serial('ps --all --why lists ordinary processes with their reasons, and plain ps does not', async (t) => {
  using plain = await PlainProcess.start(rig, `${countAfter('s = socket.socket()')} >/dev/null`);
  using other = await PlainProcess.start(rig, 'python3 count.py >/dev/null', OTHER);
  t.regex(
    await plumpos('ps --all --why'),
    new RegExp(
      `^${plain.pid} +here +cantmove: descriptor 3 is a socket .*\\n${plain.pid} .* start it with 'plumpos run' `,
      'm',
    ),
  );
  t.regex(await plumpos('ps --all'), new RegExp(`^${plain.pid} +here +plain `, 'm'));
  t.notRegex(await plumpos('ps --all'), new RegExp(`^${other.pid} `, 'm'));
  t.is(await plumpos('ps --json'), '0 []\n');
});

test.serial('a process is not captured if no other member could take it', async (t) => {
  using plain = await PlainProcess.start(rig, 'python3 count.py >/dev/null');
  t.regex(await plumpos(`migrate ${plain.pid} best`), /^1 .*cantmove: no other member can take it/);
  t.regex(await plumpos(`migrate ${plain.pid} home`), /^1 .*it is on here already/);
  t.false(isDeputy(plain.pid));
});

test.serial("nobody captures, inspects or locks another user's process, and root's stay at home", async (t) => {
  using plain = await PlainProcess.start(rig, 'python3 count.py >/dev/null');
  using roots = await PlainProcess.start(rig, 'python3 count.py >/dev/null', 0);
  for (const args of [`migrate ${plain.pid} best`, `lock ${plain.pid}`, `migrate ${roots.pid} best`])
    t.regex(await plumpos(args, OTHER), /is not yours/);
  t.regex(await capture(rig, plain.pid, OTHER), /is not yours/);
  t.regex(await capture(rig, roots.pid, 0), /root's programs stay at home/);
  t.deepEqual([isDeputy(plain.pid), isDeputy(roots.pid)], [false, false]);
});

/** Starts a copy of sleep that is set-user-ID to the other test user, as the child of the user's shell. */
async function startSetuid(): Promise<PlainProcess> {
  const program = rig.path('setuid-sleep');
  copyFileSync('/bin/sleep', program);
  chownSync(program, OTHER, OTHER);
  chmodSync(program, 0o4755);
  const plain = await PlainProcess.start(rig, `${program} 1000 & echo $! >pid; wait`);
  await until('it has its new uid', () => readFileSync(`/proc/${plain.pid}/status`, 'utf8').includes(`\t${OTHER}\t`));
  return plain;
}

test.serial('neither its starter, its owner nor root captures a set-user-ID process, or its parent', async (t) => {
  using plain = await startSetuid();
  t.regex(await capture(rig, plain.pid, USER), /cantmove: it runs set-user-ID/);
  t.regex(await capture(rig, plain.pid, OTHER), /is not yours/);
  t.regex(await capture(rig, plain.pid, 0), /cantmove: it runs set-user-ID/);
  t.regex(await capture(rig, plain.shell.pid ?? 0), /it runs set-user-ID \(its child setuid-sleep, pid \d+\)/);
  process.kill(plain.pid, 'SIGKILL');
  await plain.finish();
});

/** Asks the capture program to freeze a process that the agent has checked as (pid, start, uid). */
function freeze(pid: number, start: bigint, uid: number): string {
  const input = `${step('', 'freeze', pid, start, uid).line}\nreport\n`;
  try {
    return execFileSync(rig.path('upper/plumpos/capture'), { input, encoding: 'utf8' });
  } catch (error) {
    return (error as { stdout: string }).stdout;
  }
}

test.serial('a pid that is reused after its check is neither inspected nor frozen', async (t) => {
  using others = await PlainProcess.start(rig, 'python3 count.py', OTHER);
  using setuid = await startSetuid();
  const startOf = ({ pid }: PlainProcess) => BigInt(readStat(pid)?.start ?? 0);
  const earlier = startOf(others) - 1n;
  const checked = { pid: others.pid, start: String(earlier), uid: USER };
  await t.throwsAsync(inspect(checked, { followed: [], unfollowed: [] }), { message: /has exited/ });
  t.regex(freeze(others.pid, earlier, OTHER), /^failed 1 the process has exited/);
  // Start times count in hundredths of a second, so a successor can have the same one.
  t.regex(freeze(others.pid, startOf(others), USER), /^failed 1 checking its owner/);
  t.regex(freeze(setuid.pid, startOf(setuid), USER), /^failed 1 checking its owner/);
  t.regex(freeze(others.pid, startOf(others), OTHER), /^ok /);
  process.kill(setuid.pid, 'SIGKILL');
  t.is(afterCount(await others.finish()), 'end\n');
});

test.serial(
  "a capture does not touch another user's process that takes over the pid while the job starts",
  async (t) => {
    using first = await PlainProcess.start(rig, 'exec python3 count.py');
    writeFileSync(rig.path('run/fault'), 'home.copy hold\n');
    const answer = capture(rig, first.pid);
    await until('the capture is held', () => readFileSync(rig.path('run/fault'), 'utf8') === '');
    await first.finish();
    const withPid = countAfter(`arguments = (ctypes.c_uint64 * 11)(0, 0, 0, 0, 17, 0, 0, 0, 0, 1, 0)
wanted = ctypes.c_int(${first.pid}); arguments[8] = ctypes.addressof(wanted)
if libc.syscall(435, arguments, 88): os.wait(); os._exit(0)
os.setgid(${OTHER}); os.setuid(${OTHER}); libc.prctl(4, 1, 0, 0, 0)`);
    using successor = await PlainProcess.start(rig, withPid, 0);
    t.is(successor.pid, first.pid);
    writeFileSync(rig.path('run/fault.go'), '');
    t.regex(await answer, /cannot capture process \d+/);
    t.false(isDeputy(successor.pid));
    t.is(afterCount(await successor.finish()), 'end\n');
  },
);

test.serial('plumpos lock protects a process and its children, also after a restart of the agent', async (t) => {
  using plain = await PlainProcess.start(rig, 'python3 count.py; true');
  t.is(await plumpos(`lock ${plain.shell.pid}`), '0 ');
  await rig.killAgent();
  await rig.startAgent();
  t.regex(await capture(rig, plain.pid), new RegExp(`cantmove: process ${plain.shell.pid} is locked`));
  t.is(await plumpos(`unlock ${plain.shell.pid}`), '0 ');
  t.is(await capture(rig, plain.pid), 'captured');
  t.is(afterCount(await plain.finish()), 'end\n');
});

test.serial('ps --all --why says why a process that could migrate does not do so by itself', async (t) => {
  using plain = await PlainProcess.start(rig, 'python3 count.py; true');
  using marked = await PlainProcess.start(rig, 'PLUMPOS_NOMIG=1 python3 count.py');
  const reasons = async () => {
    const all = JSON.parse((await plumpos('ps --all --why --json')).slice(2)) as ProcessView[];
    return [plain.pid, plain.shell.pid, marked.pid].map((pid) => all.find((one) => one.pid === pid)?.notAutomatic);
  };
  t.is((await reasons())[0], "'plumpos auto' is off");
  await plumpos('auto on');
  t.teardown(() => plumpos('auto off'));
  t.deepEqual(await reasons(), [undefined, 'it is a shell', 'PLUMPOS_NOMIG is set']);
  await plumpos('ctl stay', 0);
  t.teardown(() => plumpos('ctl nostay', 0));
  t.regex((await reasons())[0] ?? '', /has stay/);
});

test.serial('plumpos auto leaves a process alone if its result might change', async (t) => {
  const parent = `python3 -c 'import os, subprocess, time; subprocess.Popen(["python3", "count.py"])\n${WAIT_FOR_STOP}'`;
  using polled = await PlainProcess.start(rig, `exec ${parent} >out`);
  using locking = await PlainProcess.start(rig, 'mkfifo never; flock never true & echo $! >pid; wait');
  await until('flock runs', () => readStat(locking.pid)?.name === 'flock');
  await plumpos('auto on');
  t.teardown(() => plumpos('auto off'));
  const all = JSON.parse((await plumpos('ps --all --why --json')).slice(2)) as ProcessView[];
  const reasonOf = ({ pid }: PlainProcess) => all.find((one) => one.pid === pid)?.notAutomatic ?? '';
  process.kill(locking.pid, 'SIGKILL');
  t.regex(reasonOf(polled), /^it could no longer seek in .*\/out, which process \d+ may write too$/);
  t.regex(reasonOf(locking), /^its program can call flock, /);
});

test.serial("plumpos auto is each user's own switch, warns of power cuts, and is stored", async (t) => {
  t.regex(await plumpos('auto status'), /^0 auto is off/);
  t.regex(await plumpos('auto on'), /^0 auto is on.*\nIf a node loses power, the processes on it end/);
  await rig.killAgent();
  await rig.startAgent();
  t.is(await plumpos('auto status --json'), `0 {"uid":${USER},"on":true}\n`);
  t.regex(await plumpos('auto', OTHER), /^0 auto is off/);
  t.regex(await plumpos('auto on', 0), /root's programs stay at home/);
  t.regex(await plumpos('auto maybe'), /^2 .*expected on, off or status/);
  t.regex(await plumpos('auto off'), /^0 auto is off/);
});
