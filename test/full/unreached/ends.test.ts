// Sockets and FIFOs connect only the processes of one member. Nobody takes one for dead, and no data is lost silently.
import test from 'ava';
import { LISTENER, testUnreachedEnds, until, USURPER } from '../../helpers/jobs/unreached-cases.ts';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const FIFO_NOTE = /the job fails, because the FIFO \S+\/pipe was also open on another PC/g;
let count = 0;
const inNewDirectory = (script) => userShell(lab, `ends${++count}`).try(script);
const withListener = (script, runner = '') =>
  inNewDirectory(`${runner} ${LISTENER} & listener=$!; ${until('[ -e bound ]')}; ${script}; touch go; wait $listener`);

testUnreachedEnds(lab);

for (const removal of ['rm s', 'touch new; mv new s'])
  test.serial(`a job cannot remove a socket of home with: ${removal}`, async (t) => {
    const { stdout, stderr } = await withListener(`plumpos run --on n1 sh -c '${removal}; true'; echo $?; ${USURPER}`);
    t.is(stdout, '1\nin use\n');
    t.regex(stderr, /tried to remove the socket \S+\/s, /);
  });

test.serial('a refused connection is named only if the job fails, and sockets can be archived', async (t) => {
  const connect = `python3 -c 'import socket, sys; sys.exit(socket.socket(socket.AF_UNIX).connect_ex("s") and int(sys.argv[1]))'`;
  const { stdout, stderr } =
    await withListener(`for status in 0 3; do plumpos run --on n1 ${connect} $status; echo $?; done
    plumpos run --on n1 sh -c 'ls -l && tar -c . 2>&1 && cp -a s copy && rm copy' >/dev/null; echo $?`);
  t.is(stdout, '0\n3\n0\n');
  t.regex(stderr, /^.*may have failed because it cannot connect to the socket \S+\/s .*--home --nomig\)\n$/);
});

test.serial('a job fails if it misses data that a program at home has sent to its socket', async (t) => {
  const send = `python3 -c 'import socket; client = socket.socket(socket.AF_UNIX); client.connect("s"); client.send(b"x")'`;
  const { status, stderr } = await withListener(until(`${send} 2>/dev/null`), 'plumpos run --on n1');
  t.is(status, 1);
  t.regex(stderr, /a program at home needed its socket \S+\/s /);
});

test.serial('a job fails if a program at home waits for it to speak first', async (t) => {
  const read = `python3 -c 'import socket; client = socket.socket(socket.AF_UNIX); client.connect("s"); client.recv(1)'`;
  const { status, stderr } = await withListener(read, 'plumpos run --on n1');
  t.is(status, 1);
  t.regex(stderr, /a program at home needed its socket/);
});

test.serial('the next job may remove the socket of a killed one at once', async (t) => {
  const script = `plumpos run --on n1 ${LISTENER} & ${until('[ -e bound ]')}; kill -KILL $!; wait; plumpos run --on n2 rm s`;
  t.like(await inNewDirectory(script), { status: 0 });
});

test.serial('the socket of a job stays in use through its moves, and is stale once the job is killed', async (t) => {
  const { stdout, stderr } = await inNewDirectory(`plumpos run --home ${LISTENER} & ${until('[ -e bound ]')}
    for to in n1 n2; do plumpos migrate $! $to >/dev/null; ${USURPER}; done
    plumpos kill -KILL $!; wait $!; ${until(`${USURPER} | grep replaced`)}`);
  t.is(stdout, 'in use\nin use\nreplaced\n', stderr);
});

test.serial("a job's socket with the longest possible name is in use at home too", async (t) => {
  const renamed = (program) => program.replaceAll('"s"', `"${'s'.repeat(107)}"`);
  const { stdout, stderr } = await inNewDirectory(
    `plumpos run --on n1 ${renamed(LISTENER)} & ${until('[ -e bound ]')}; ${renamed(USURPER)}; ls sss* | wc -c; touch go; wait $!`,
  );
  t.is(stdout, 'in use\n108\n', stderr);
});

test.serial('jobs on one node share a socket, and may remove it', async (t) => {
  const script = `plumpos run --on n1 ${USURPER} && plumpos run --on n1 sh -c 'rm s'`;
  t.like(await withListener(script, 'plumpos run --on n1'), { status: 0, stdout: 'in use\n', stderr: '' });
});

for (const [what, job, plain] of [
  ['waits for a reader', 'echo result >pipe', 'cat pipe'],
  ['waits for a writer', 'cat pipe', '(echo input >pipe)'],
  [
    'misses a brief writer',
    'exec 3<>pipe; touch opened; read line <&3',
    `${until('[ -e opened ]')}; echo input 1<>pipe`,
  ],
])
  test.serial(`a job that ${what} at home on a FIFO is ended, and says why`, async (t) => {
    const { status, stderr } = await inNewDirectory(
      `mkfifo pipe; plumpos run --on n1 sh -c '${job}' & ${plain}; wait $!`,
    );
    t.is(status, 143);
    t.is(stderr.match(FIFO_NOTE)?.length, 1, stderr);
  });

const PAIR = (reader, writer) => `mkfifo pipe; plumpos run --on ${reader} sh -c 'cat pipe' &
  plumpos run --on ${writer} sh -c 'echo result >pipe'; status=$?; wait $!; echo $status $?`;

test.serial('jobs on two nodes that share a FIFO both fail, and on one node they succeed', async (t) => {
  const { stdout, stderr } = await inNewDirectory(PAIR('n1', 'n2'));
  t.is(stdout, '143 143\n');
  t.is(stderr.match(FIFO_NOTE)?.length, 2, stderr);
  t.like(await inNewDirectory(PAIR('n1', 'n1')), { stdout: 'result\n0 0\n', stderr: '' });
});

test.serial('a job that shares a FIFO with another one on its node does not move', async (t) => {
  const { stdout, stderr } = await inNewDirectory(`mkfifo pipe; plumpos run --on n1 sh -c 'cat pipe' &
    plumpos run --home sh -c '${until('[ -e moved ]')}; exec >pipe; touch opened; ${until('[ -e go ]')}; echo result' &
    ${until('plumpos migrate $! n1 >/dev/null 2>&1')}; touch moved; ${until('[ -e opened ]')}
    plumpos migrate $! n2; touch go; wait`);
  t.is(stdout, 'result\n');
  t.regex(stderr, /^.*shares a FIFO with another job on its host.*\n$/);
});

test.serial('a FIFO within a job works through moves and a checkpoint, and for the next job elsewhere', async (t) => {
  const job = 'exec 3<>pipe; touch opened; until [ -e go ]; do echo 1 >pipe; read n <&3; sleep 0.05; done; echo $n';
  const script = `mkfifo pipe; plumpos run --home sh -c '${job}' & ${until('[ -e opened ]')}
    for to in n1 n2 head n1; do plumpos migrate $! $to >/dev/null; sleep 1; done; plumpos checkpoint $! >/dev/null 2>&1
    touch go; wait $! && plumpos run --on n2 sh -c 'echo 2 >pipe & cat pipe'`;
  t.like(await inNewDirectory(script), { status: 0, stdout: '1\n2\n', stderr: '' });
});

const HOLDER = `sh -c 'exec 3<>pipe; touch opened; ${until('[ -e go ]')}; echo result >&3'`;
const SAVE = `id=$(plumpos checkpoint --stop --json $! | grep -o '"id": *"[0-9a-f]*' | tail -c 9)`;

for (const [what, start, step] of [
  ['has moved', '--on n1,n2', 'plumpos migrate $! head >/dev/null'],
  ['has left home', '--home', 'plumpos migrate $! n1 >/dev/null'],
  ['is resumed', '--on n1', `${SAVE}; plumpos resume --on n2 $id & ${until('plumpos ps | grep -q "n2.*running"')}`],
])
  test.serial(`a job that ${what} with an open FIFO fails when a reader at home joins`, async (t) => {
    const script = `mkfifo pipe; plumpos run ${start} ${HOLDER} & ${until('[ -e opened ]')}; ${step}`;
    const { status, stderr } = await inNewDirectory(`${script}\ncat pipe; touch go; wait $!`);
    t.not(status, 0);
    t.is(stderr.match(FIFO_NOTE)?.length, 1, stderr);
  });

test.serial('a job fails if it opens a FIFO with which another one has left its node', async (t) => {
  const { stdout } = await inNewDirectory(`mkfifo pipe
    plumpos run --home sh -c '${until('[ -e moved ]')}; exec 3<>pipe; touch opened; read line <&3' &
    ${until('plumpos migrate $! n1 >/dev/null 2>&1')}; touch moved; ${until('[ -e opened ]')}; plumpos migrate $! n2 >/dev/null
    plumpos run --on n1 sh -c 'echo result 1<>pipe'; echo $?; wait $!; echo $?`);
  t.is(stdout, '1\n143\n');
});
