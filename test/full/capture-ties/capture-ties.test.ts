// A captured process keeps its connections, locks, timers, deleted files and shared memory through two migrations.
import { mkdtempDisposable } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import test from 'ava';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { copyProgram } from '../../helpers/policy/plain-lab.ts';
import { compileFixture } from '../../helpers/policy/plain-process.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
let count = 0;

test.serial.before(async () => {
  await copyProgram(lab, 'ties.py');
  await using directory = await mkdtempDisposable(path.join(os.tmpdir(), 'plumpos-ties-'));
  await lab.ok('copy', await compileFixture(directory.path, 'unix-client'), 'head:/home/alice/unix-client');
});

/** Returns the errors of the migrations and the output of the command, which ends once `stop` exists. */
function moveTwice(command: string, before = ''): Promise<string> {
  return userShell(
    lab,
    `ties/${count++}`,
  )(`exec 2>&1; ${before}${command} >out 2>&1 </dev/null &
until [ -s pid ] || ! kill -0 $!; do sleep 0.05; done
for node in n1 n2; do plumpos migrate $(cat pid) $node >/dev/null; done
touch stop; wait; cat out`);
}

for (const [what, args] of Object.entries({
  'a busy TCP connection on 127.0.0.1': 'tcp 127.0.0.1',
  "a busy TCP connection to home's LAN address": "tcp $(hostname -I | cut -d ' ' -f 1)",
  'a busy TCP connection on ::1': 'tcp ::1',
  'a busy IPv4 connection of an IPv6 socket': 'tcp ::ffff:127.0.0.1',
  'half-closed TCP connections': 'half_closed',
  'the data that it has sent just before its exit': 'upload',
  'socket pairs with unread data': 'pairs',
  'sockets that are neither bound nor connected': 'unused_sockets',
  'POSIX timers, timerfds and a signalfd': 'timers',
  'a sparse deleted file, a sealed memfd and memory that a child shares': 'files',
}))
  test.serial(`a captured process keeps ${what}`, async (t) => {
    t.is(await moveTwice(`python3 ~/ties.py ${args}`), 'checked');
  });

for (const kind of ['posix', 'ofd', 'bsd', 'shared'])
  test.serial(`processes that keep trying never get a captured process's lock (${kind}) before it ends`, async (t) => {
    t.is(await moveTwice(`python3 ~/ties.py locks ${kind}`), 'checked');
  });

test.serial('a job whose connection has been reset stays until it has noticed', async (t) => {
  const script = `exec 2>&1; python3 ~/ties.py reset >out 2>&1 </dev/null &
until [ -s pid ]; do sleep 0.05; done; plumpos migrate $(cat pid) n1 >/dev/null
touch abort; until [ -e aborted ]; do sleep 0.05; done; plumpos migrate $(cat pid) n2
touch stop; wait; cat out`;
  t.regex(
    await userShell(lab, 'ties/reset')(script),
    /^plumpos: cantmove: a connection has been reset.*\n  try again in a moment\nchecked$/,
  );
});

for (const [what, mode] of Object.entries({ TCP: 'reset', 'a unix packet socket': 'reset_packets' }))
  test.serial(`a job of plumpos run also stays until it has noticed a reset of ${what}`, async (t) => {
    const script = `exec 2>&1; plumpos run --home python3 ~/ties.py ${mode} >out 2>&1 </dev/null &
until [ -s pid ] || ! kill -0 $!; do sleep 0.05; done; plumpos migrate $! n1 >/dev/null
touch abort; until [ -e aborted ]; do sleep 0.05; done; plumpos migrate $! n2
touch stop; wait; cat out`;
    t.regex(
      await userShell(lab, `ties/run-${mode}`)(script),
      /^plumpos: cantmove: a connection has been reset.*\n  try again in a moment\nchecked$/,
    );
  });

/** Starts unix-client on one end of a socket pair, and runs `code` with the other end after the migrations. */
function withUnixClient(code: string): Promise<string> {
  const program = `import os, socket, subprocess, time
ours, theirs = socket.socketpair()
client = subprocess.Popen(["sh", "-c", f"exec ~/unix-client 3<&{theirs.fileno()}"], pass_fds=[theirs.fileno()])
theirs.close(); ours.sendall(b"before "); assert ours.recv(1) == b"b"
with open("pid", "w") as file: print(client.pid, file=file)
while not os.path.exists("stop"): time.sleep(0.02)
${code}
print(ours.makefile().read(), client.wait())`;
  return moveTwice('python3 server.py', scriptFile('server.py', program));
}

test.serial('a Unix socket to a process at home carries data and a half close', async (t) => {
  t.is(await withUnixClient('ours.sendall(b"after "); ours.shutdown(socket.SHUT_WR)'), 'efore after end 0');
});

test.serial('a descriptor that is sent to a captured process ends it with 125', async (t) => {
  const output = await withUnixClient('socket.send_fds(ours, [b"x"], [0])');
  t.regex(output, /^plumpos: descriptors were sent over a socket of the job.*\nefore +125$/);
});

test.serial('a checkpoint contains the deleted files and the shared memory of a captured process', async (t) => {
  const script = `exec 2>&1; python3 ~/ties.py files >out 2>&1 </dev/null &
until [ -s pid ]; do sleep 0.05; done
plumpos migrate $! n1 >/dev/null; plumpos checkpoint --stop $! >/dev/null || touch stop; wait $!; echo status $?
touch stop; plumpos resume $(plumpos checkpoint --list --json | grep -o '"id":"[^"]*' | head -n 1 | cut -d '"' -f 4) 2>/dev/null; cat out`;
  t.regex(await userShell(lab, 'ties/checkpoint')(script), /status 75\nchecked$/);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
