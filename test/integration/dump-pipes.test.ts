// Tests dump-pipes.so, which protects a job from SIGPIPE when CRIU dies during a dump.

import path from 'node:path';
import test from 'ava';
import { execa } from 'execa';
import { nativePrograms } from '../helpers/member-programs.ts';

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
