// Tests of FIFOs and sockets between members, for the native lab and for the shipped kernel.
import test from 'ava';
import { userShell } from '../lab/user-shell.ts';

export const until = (condition) => `until ${condition}; do sleep 0.1; done`;

/** Listens on the socket `s` until the file `go` exists. It leaves the socket's file behind. */
export const LISTENER = `python3 -c 'import os, socket, time
server = socket.socket(socket.AF_UNIX); server.bind("s"); server.listen(); open("bound", "w")
while not os.path.exists("go"): time.sleep(0.1)'`;

/** Takes over the socket `s` if nobody accepts a connection, as many servers do. */
export const USURPER = `python3 -c 'import os, socket
try: socket.socket(socket.AF_UNIX).connect("s"); print("in use")
except OSError: os.unlink("s"); socket.socket(socket.AF_UNIX).bind("s"); print("replaced")'`;

export function testUnreachedEnds(lab) {
  test.serial('a job that writes to a FIFO with a reader at home fails, and one that lists it does not', async (t) => {
    const { stdout, stderr } = await userShell(lab, 'fifo-writer').try(`mkfifo pipe; exec 3<>pipe
      plumpos run --on n1 sh -c 'ls -l; tar -c .; cp -a pipe copy; realpath pipe; test -w pipe' >/dev/null 3<&-; echo $?
      plumpos run --on n1 sh -c 'exec 3<>pipe; echo result >&3' 3<&-; echo $?`);
    t.is(stdout, '0\n1\n');
    t.regex(stderr, /^.*the job fails, because the FIFO \S+\/pipe was also open on another PC .*--home --nomig\)\n$/);
  });

  test.serial("a job's socket is in use for home and for other nodes until the job ends", async (t) => {
    const { stdout, stderr } = await userShell(lab, 'job-socket').try(`plumpos run --on n1 ${LISTENER} & job=$!
      ${until('[ -e bound ]')}; ${USURPER}; plumpos run --on n2 ${USURPER}; echo $?
      touch go; wait $job; echo $?; plumpos run --on n2 ${USURPER}; ${USURPER}`);
    t.is(stdout, 'in use\n1\n0\nreplaced\nreplaced\n');
    t.regex(stderr, /tried to remove the socket \S+\/s, on which a program on another PC listens .*--home --nomig/);
  });
}
