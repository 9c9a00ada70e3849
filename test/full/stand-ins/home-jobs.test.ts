// A job at home uses the file server like any other, unless it stays.
import test from 'ava';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const sh = userShell(lab, 'home-jobs');
const FILE_SYSTEM = 'stat -f -c %T .';

test.serial(
  'a job at home that can move has the file server and its rules, and one that stays has neither',
  async (t) => {
    await sh('mkdir -p ~/.ssh; echo key >~/.ssh/id_test');
    const job = `sh -c '${FILE_SYSTEM}; cat ~/.ssh/id_test'`;
    const { status, stdout, stderr } = await sh.try(`plumpos run --home ${job}`);
    t.deepEqual({ status, stdout }, { status: 1, stdout: 'fuse\n' });
    t.regex(stderr, /plumpos confine --allow/);
    t.is(await sh(`plumpos run --home --nomig ${job}`), await sh(job));
  },
);

test.serial('a job at home that needs a socket there, as for X11, fails with the cure', async (t) => {
  const server = `python3 -c 'import socket, time; s = socket.socket(socket.AF_UNIX); s.bind("X0"); s.listen(); time.sleep(600)'`;
  const client = `python3 -c 'import socket; socket.socket(socket.AF_UNIX).connect("X" + "0")'`;
  const script = `${server} & until [ -S X0 ]; do sleep 0.1; done
    plumpos run --home ${client}; echo $?; plumpos run --home --nomig ${client}; echo $?; kill $!`;
  const { stdout, stderr } = await sh.try(script);
  t.is(stdout, '1\n0\n');
  t.regex(stderr, /cannot connect to the socket \S+\/X0.*--home --nomig/);
});

test.serial(
  'a job at home reaches the documented socket of the agent, and sees what its inner job has written',
  async (t) => {
    const outer = `#!/usr/bin/python3
import os, socket, subprocess
socket.socket(socket.AF_UNIX).connect('/var/spool/plumpos/' + 'agent.sock')
for size in range(1, 21):
    subprocess.run(['plumpos', 'run', '--on', 'n1', 'sh', '-c', 'printf x >>grows'], check=True)
    assert os.stat('grows').st_size == size`;
    t.like(await sh.try(`${scriptFile('outer', outer)}plumpos run --only head,n1 --on head,n1 ./outer`), {
      status: 0,
      stderr: '',
    });
  },
);

test.serial('on a head without FUSE, a job that starts at home stays', async (t) => {
  await lab.on('head', 'mv', '/dev/fuse', '/dev/no-fuse');
  t.teardown(() => lab.on('head', 'mv', '/dev/no-fuse', '/dev/fuse'));
  const script = `plumpos run --home sh -c '${FILE_SYSTEM} >type; until [ -e end ]; do sleep 0.1; done' &
    until [ -s type ] || ! kill -0 $!; do sleep 0.1; done; plumpos migrate $! n1 2>&1; touch end; wait $!`;
  t.regex(await sh(script), /started at home, which lacks FUSE/);
  t.is(await sh('cat type'), await sh(FILE_SYSTEM));
  t.is(await sh(`plumpos run --on n1 ${FILE_SYSTEM}`), 'fuse');
});
