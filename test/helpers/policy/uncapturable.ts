// Commands whose processes cannot be captured, each with the reason. They run in the directory of a PlainProcess.

export const USER = 1234;

/** A command that runs some Python, and then count.py in the same process. */
export function countAfter(code: string): string {
  const imports = 'import ctypes, fcntl, mmap, os, socket, time; libc = ctypes.CDLL(None)';
  return `python3 -c '${imports}\n${code}\nexec(open("count.py").read())'`;
}

/** A command that runs count.py as a script with `#!`, with one more line. */
function countInScript(line: string): string {
  return `{ echo '#!/usr/bin/python3'; echo '${line}'; cat count.py; } >script; chmod +x script; ./script`;
}

export const WAIT_FOR_STOP = 'while not os.path.exists("stop"): time.sleep(0.02)';
const IN_CHILD = `if os.fork():\n ${WAIT_FOR_STOP}\n os.wait(); os._exit(0)`;
const AS_USER = `setpriv --reuid=${USER} --regid=${USER} --clear-groups`;
/** A filter of one instruction, which allows every call. */
const SECCOMP = `libc.prctl(38, 1, 0, 0, 0); code = ctypes.c_uint64(0x7fff000000000006)
libc.prctl(22, 2, (ctypes.c_uint64 * 2)(1, ctypes.addressof(code)))`;

export const UNCAPTURABLE: readonly (readonly [what: string, command: string, reason: RegExp, startedBy?: number])[] = [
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
    'a lock that only the mapping of a system file keeps',
    countAfter(`with open("/etc/group") as f: fcntl.flock(f, fcntl.LOCK_SH); libc.mmap(0, 4096, 1, 2, f.fileno(), 0)`),
    /a mapping may hold a lock on \/etc\/group that cannot be passed on/,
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
