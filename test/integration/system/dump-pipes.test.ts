// Tests dump-pipes.so, which protects a job from SIGPIPE when CRIU dies during a dump and keeps CRIU's own code out of
// the pages that it sends, and the shortcut for empty archives that it shares with restore-tty.so.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { folderWith } from '../../helpers/common/folder-with.ts';
import { nativePrograms } from '../../helpers/system/member-programs.ts';

/** Plays both CRIU and a task: passes a pipe to the task, closes CRIU's ends and then writes to it. */
const KILLED_CRIU = `
import os, signal, socket
signal.signal(signal.SIGPIPE, signal.SIG_DFL)
criu, task = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
reading, writing = os.pipe()
socket.send_fds(criu, [b'.'], [os.dup2(writing, 120)])
pipe, = socket.recv_fds(task, 1, 1)[1]
os.write(pipe, b'memory')
print(os.read(reading, 99).decode(), flush=True)
for end in reading, writing, 120: os.close(end)
os.write(pipe, b'more')
`;

test('a task that writes its memory to a killed CRIU gets no SIGPIPE', async (t) => {
  const run = (env: Record<string, string>) => execa('python3', ['-c', KILLED_CRIU], { env, reject: false });
  t.like(await run({}), { stdout: 'memory', signal: 'SIGPIPE' });
  const library = path.join(await nativePrograms(), 'dump-pipes.so');
  t.like(await run({ LD_PRELOAD: library }), { stdout: 'memory', stderr: '', exitCode: 0 });
});

/** Plays CRIU, which sends a task's page and then writes into it, and a page server that reads late. */
const PATCHING_CRIU = `
import ctypes, mmap, os, signal, socket, threading
POKE, SEIZE, INTERRUPT = 5, 0x4206, 0x4207
libc, word = ctypes.CDLL(None), ctypes.c_ulong
page = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE)
address = ctypes.addressof(ctypes.c_char.from_buffer(page))
reading, writing = os.pipe()
task = os.fork()
if task == 0:
    page[:8] = b'original'
    libc.vmsplice(writing, (word * 2)(address, 4096), 1, 0)
    signal.pause()
criu, server = socket.socketpair()
os.splice(reading, criu.fileno(), 4096)
libc.ptrace(SEIZE, task, None, None), libc.ptrace(INTERRUPT, task, None, None), os.waitpid(task, 0)
patched = threading.Event()
threading.Thread(target=lambda: (patched.wait(2), print(server.recv(4096)[:8].decode()))).start()
assert libc.ptrace(POKE, task, word(address), word(int.from_bytes(b'injected', 'little'))) == 0
patched.set()
os.kill(task, signal.SIGKILL)
`;

test('the page server never gets the code that CRIU injects into a page after sending it', async (t) => {
  const run = async (env: Record<string, string>) => (await execa('python3', ['-c', PATCHING_CRIU], { env })).stdout;
  t.is(await run({}), 'injected');
  t.is(await run({ LD_PRELOAD: path.join(await nativePrograms(), 'dump-pipes.so') }), 'original');
});

/** Plays CRIU, which takes the steps in its arguments and is then killed, and prints what becomes of the job's PID 1. */
const DYING_CRIU = `
import ctypes, os, signal, sys
POKE, CONT, SEIZE, INTERRUPT, SETSIGMASK = 5, 7, 0x4206, 0x4207, 0x420b
libc, word = ctypes.CDLL(None), ctypes.c_ulong
code = word(1)
init, task = [os.fork() or signal.pause() for _ in range(2)]
poke = lambda value: libc.ptrace(POKE, task, ctypes.byref(code), word(value))
mask = lambda value: libc.ptrace(SETSIGMASK, task, word(8), ctypes.byref(word(value)))
steps = dict(patch=lambda: poke(2), unpatch=lambda: poke(1), block=lambda: mask(2**64 - 1), unblock=lambda: mask(0),
             run=lambda: libc.ptrace(CONT, task, None, None))
criu = os.fork()
if criu == 0:
    for pid in init, task: libc.ptrace(SEIZE, pid, None, None), libc.ptrace(INTERRUPT, pid, None, None), os.waitpid(pid, 0)
    for step in sys.argv[1:]: assert steps[step]() == 0
    os.kill(os.getpid(), signal.SIGKILL)
assert os.waitpid(criu, 0)[1] == signal.SIGKILL
os.kill(init, signal.SIGTERM), os.kill(task, signal.SIGKILL)
print('killed' if os.waitpid(init, 0)[1] == signal.SIGKILL else 'goes on')
`;

test('a job is killed with its CRIU exactly if a task would otherwise go on with a state that CRIU has changed', async (t) => {
  const env = { LD_PRELOAD: path.join(await nativePrograms(), 'dump-pipes.so') };
  const expected = {
    '': 'goes on',
    patch: 'killed',
    block: 'killed',
    'patch block run': 'killed',
    'patch block unblock': 'killed',
    'patch block unblock unpatch': 'goes on',
    // This starts the parasite, which restores the task by itself.
    'block run': 'goes on',
  };
  for (const [steps, outcome] of Object.entries(expected)) {
    const { stdout } = await execa('python3', ['-c', DYING_CRIU, ...steps.split(' ').filter(Boolean)], { env });
    t.is(stdout, outcome, steps);
  }
});

/**
 * Plays CRIU, which is killed while it freezes a task with a thread in a blocking write. It dies right after its
 * interrupts, or while it waits for the main thread, which cannot stop until its child has opened a FIFO.
 */
const FREEZING_CRIU = `
import ctypes, fcntl, os, select, signal, struct, sys, threading, time
SEIZE, WAITID, SIZE = 0x4206, 247, 1 << 20
libc = ctypes.CDLL(None)
def until(condition):
    while not condition(): time.sleep(0.01)
def threads(name): return [open(f'/proc/{task}/task/{tid}/{name}').read() for tid in os.listdir(f'/proc/{task}/task')]
os.mkfifo('fifo')
init = os.fork() or signal.pause()
reading, writing = os.pipe()
task = os.fork()
if task == 0:
    writer = threading.Thread(target=os.write, args=(writing, bytes(SIZE)))
    writer.start(), select.select([reading], [], [])
    os.posix_spawn('/bin/cat', ['cat'], {}, file_actions=[(os.POSIX_SPAWN_OPEN, 0, 'fifo', os.O_RDONLY, 0)])
    writer.join(), os._exit(0)
os.close(writing)
until(lambda: [stat.split()[2] for stat in threads('stat')] == ['D', 'S'])
criu = os.fork()
if criu == 0:
    libc.ptrace(SEIZE, init, None, None)
    if sys.argv[1] == 'at once':
        code = struct.pack('HBBI' * 4, 0x20, 0, 0, 0, 0x15, 0, 1, WAITID, 6, 0, 0, 0x80000000, 6, 0, 0, 0x7fff0000)
        assert libc.prctl(22, 2, struct.pack('HP', 4, ctypes.cast(code, ctypes.c_void_p).value)) == 0
    libc.ptrace(SEIZE, task, None, None)
    signal.pause()
if sys.argv[1] == 'waiting':
    sleeps = lambda: int(open(f'/proc/{criu}/status').read().split('\\nvoluntary_ctxt_switches:')[1].split()[0])
    until(lambda: threads('stat')[1].split()[2] == 't')
    enough = sleeps() + 100
    until(lambda: sleeps() > enough)
    os.kill(criu, signal.SIGKILL)
os.waitpid(criu, 0)
# The child lives on, because a SIGCHLD during the spawn would end the write too.
os.open('fifo', os.O_WRONLY)
written = len(os.fdopen(reading, 'rb').read())
os.kill(init, signal.SIGTERM)
print('killed' if os.waitpid(init, 0)[1] == signal.SIGKILL else 'whole write' if written == SIZE else 'short write')
`;

test('a job never goes on with a short write if its CRIU is killed during the freeze', async (t) => {
  const env = { LD_PRELOAD: path.join(await nativePrograms(), 'dump-pipes.so') };
  const run = async (moment: string) =>
    (await execa('python3', ['-c', FREEZING_CRIU, moment], { cwd: folderWith(t, []), env })).stdout;
  t.deepEqual([await run('at once'), await run('waiting')], ['killed', 'whole write']);
});

/** Plays CRIU, whose alarm rings while the task cannot stop in its write, because a splice has locked the pipe. */
const IMPATIENT_CRIU = `
import ctypes, os, signal, socket, time
SEIZE, SIZE = 0x4206, 1 << 20
def until(condition):
    while not condition(): time.sleep(0.01)
state = lambda pid: open(f'/proc/{pid}/stat').read().split()[2]
sleeps = lambda pid: int(open(f'/proc/{pid}/status').read().split('\\nvoluntary_ctxt_switches:')[1].split()[0])
(reading, writing), (near, far) = os.pipe(), socket.socketpair()
holder = os.fork() or os._exit(os.splice(far.fileno(), writing, 1))
until(lambda: state(holder) == 'S')
task = os.fork() or os._exit(os.write(writing, bytes(SIZE)) & 0)
os.close(writing)
until(lambda: state(task) == 'D')
criu = os.fork()
if criu == 0:
    signal.signal(signal.SIGALRM, lambda *_: None), signal.setitimer(signal.ITIMER_REAL, 0.05, 0.05)
    os._exit(ctypes.CDLL(None).ptrace(SEIZE, task, None, None))
until(lambda: state(criu) == 'Z' or sleeps(criu) > 500)
near.send(b'.')
until(lambda: state(criu) == 'Z' and state(task) != 'D')
print(len(os.fdopen(reading, 'rb').read()) - 1)
`;

test("a write stays whole if CRIU's timeout expires while the freeze waits for that thread", async (t) => {
  const env = { LD_PRELOAD: path.join(await nativePrograms(), 'dump-pipes.so') };
  t.is((await execa('python3', ['-c', IMPATIENT_CRIU], { env })).stdout, `${1 << 20}`);
});

/** Plays CRIU, which dumps a connection and is killed or exits, and then the job, which reads from that connection. */
const REPAIRING_CRIU = `
import ctypes, os, signal, socket, sys
TCP_REPAIR = 19
libc = ctypes.CDLL(None)
server = socket.create_server(('127.0.0.1', 0))
socket.create_connection(server.getsockname()).send(b'data')
connection = server.accept()[0]
if os.fork() == 0:
    connection.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)
    libc.openat64(os.open('.', os.O_RDONLY), b'tcp-stream-1.img', os.O_CREAT, 0o600)
    os.kill(os.getpid(), signal.SIGKILL) if sys.argv[1] == 'killed' else libc.exit(0)
os.wait()
try: print(connection.recv(9).decode(), connection.getsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR))
except PermissionError: print('in repair mode')
`;

test("a job's connections work after its CRIU was killed, and stay in repair mode after a whole dump", async (t) => {
  const cwd = folderWith(t, []);
  const preload = { LD_PRELOAD: path.join(await nativePrograms(), 'dump-pipes.so') };
  const run = async (end: string, env = {}) =>
    (await execa('python3', ['-c', REPAIRING_CRIU, end], { cwd, env })).stdout;
  t.is(await run('killed'), 'in repair mode');
  t.is(await run('killed', preload), 'data 1');
  t.is(await run('exits', preload), 'in repair mode');
});

test('an empty directory is archived and restored without tar, and any other one with it', async (t) => {
  const [directory, work] = [folderWith(t, []), folderWith(t, [])];
  const archive = path.join(work, 'tmpfs.tar.gz');
  const programs = await nativePrograms();
  // env(1) calls execvp, as CRIU does. Without a PATH, it fails if it needs the real tar.
  const tar = async (library: string, search: string, args: string) => {
    const script = `LD_PRELOAD=${path.join(programs, library)} /usr/bin/env PATH=${search} tar ${args}`;
    return (await execa('sh', ['-c', script], { reject: false })).exitCode;
  };
  const create = (search: string) =>
    tar('dump-pipes.so', search, `--create --gzip --directory /proc/self/fd/0 . <${directory} >${archive}`);
  const extract = (search: string) => tar('restore-tty.so', search, `--extract --gzip --directory ${work} <${archive}`);
  t.deepEqual([await create('/none'), await extract('/none')], [0, 0]);
  t.is((await execa('tar', ['-tzf', archive])).stdout, '');
  writeFileSync(path.join(directory, 'a'), 'kept');
  t.deepEqual([await create('/none'), await create('/usr/bin'), await extract('/none')], [127, 0, 127]);
  t.is(await extract('/usr/bin'), 0);
  t.is((await execa('cat', [path.join(work, 'a')])).stdout, 'kept');
});
