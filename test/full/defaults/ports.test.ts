// A job reaches only those of its user's loopback ports that she has named, and fails if it tries another one.
import test from 'ava';
import { until } from '../../helpers/jobs/unreached-cases.ts';
import { killAgent } from '../../helpers/lab/agents.ts';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const lab = labForJobs();
const sh = userShell(lab, 'ports');
const REFUSAL = /the job fails, because it tried to reach your port 6042, .*\(add --forward 6042, /g;

/** It takes the port from a file, and ignores a failure. With the file `hold` it first waits for `go`. */
const CLIENT = `#!/usr/bin/python3
import os, time, urllib.request
open('runs', 'w').close()
while os.path.exists('hold') and not os.path.exists('go'): time.sleep(0.1)
try: print(urllib.request.urlopen('http://127.0.0.1:%s/note' % open('port').read().strip()).read().decode(), end='')
except OSError: pass
`;
const HELD = 'rm -f runs go; touch hold';

test.serial('a port that nothing names fails the job, also in the history', async (t) => {
  await sh(`echo 6042 >port; echo note >note; ${scriptFile('client', CLIENT)}${scriptFile('naming', `${CLIENT}PORT = 6042`)}
    setsid python3 -m http.server -b 127.0.0.1 6042 </dev/null >/dev/null 2>&1 & echo $! >server`);
  await sh.until('./client', 'note');
  for (const where of ['--on n1', '--home']) {
    const { status, stdout, stderr } = await sh.try(`plumpos run ${where} ./client`);
    t.deepEqual({ status, stdout }, { status: 1, stdout: '' });
    t.is(stderr.match(REFUSAL)?.length, 1, stderr);
  }
  await sh.until(
    `plumpos history ended --json | grep -o '"status": *[0-9]*' | tail -n 2 | tr -d ' ' | xargs`,
    'status:1 status:1',
  );
});

for (const command of [
  'plumpos run --on n1 --forward 6042 ./client',
  'plumpos run --on n1 ./client tcp://localhost:6042',
  'SERVER=6042 plumpos run --on n1 ./client',
  'DISPLAY=localhost:42.0 plumpos run --on n1 ./client',
  'plumpos run --on n1 python3 naming',
  'PATH=$PWD:$PATH plumpos run --on n1 naming',
  "plumpos batch --only n1 'timeout 60 ./naming {} | cat' ::: 1",
  "plumpos run --home --forward 6042 sh -c 'plumpos run --on n1 ./client'",
  'plumpos run --home --nomig ./client',
  "sbatch --wait -w n1 -o slurm.txt --wrap './client 6042' >/dev/null; cat slurm.txt",
  'sbatch --wait -w n1 -o slurm.txt --forward 1,6042 --wrap ./client >/dev/null; cat slurm.txt',
])
  test.serial(`a job reaches the port with: ${command}`, async (t) => {
    t.like(await sh.try(command), { status: 0, stdout: 'note\n', stderr: '' });
  });

test.serial('a job fails although it only sends, and exits at once', async (t) => {
  const { status, stderr } = await sh.try(`plumpos run --on n1 bash -c 'echo result >/dev/tcp/127.0.0.1/$(<port)'`);
  t.is(status, 1);
  t.regex(stderr, REFUSAL);
});

test.serial('a batch says the refusal once, logs each failure, and takes --forward', async (t) => {
  const { stderr } = await sh.try('plumpos batch --only n1,n2 --joblog log ./client ::: $(seq 12)');
  t.is(stderr.match(/warning/g)?.length, 1, stderr);
  t.is(await sh('tail -n +2 log | cut -f 7 | sort -u'), '1');
  t.is(await sh('plumpos batch --only n1,n2 --forward 6042 ./client ::: 1 2'), 'note\nnote');
});

test.serial('a resumed job and a captured process keep the ports that they name, and no others', async (t) => {
  t.teardown(() => sh('rm hold'));
  for (const [argument, expected] of [
    ['6042', { status: 0, stdout: 'note\n' }],
    ['', { status: 1, stdout: '' }],
  ]) {
    // A resume resets the connections of the job's first moment. Its first line shows that this has passed.
    const job = `sh -c 'touch runs; ${until('[ -e saved ]')}; echo; ./client ${argument}'`;
    const saved = await sh(`${HELD}; rm -f saved; plumpos run --on n1 ${job} | cat & ${until('[ -e runs ]')}
      plumpos checkpoint --stop --json $(plumpos ps | awk 'NR == 2 { print $1 }')`);
    const resume = `plumpos resume --on n2 ${JSON.parse(saved).id}`;
    t.like(await sh.try(`touch saved; set -o pipefail; ${resume} | { read line; touch go; cat; }`), expected);
    const capture = `${HELD}; ./client ${argument} & ${until('[ -e runs ]')}; plumpos migrate $! n1 >&2; touch go; wait $!`;
    t.like(await sh.try(capture), expected);
  }
});

test.serial("a captured process's later output does not overwrite the refusal", async (t) => {
  t.teardown(() => sh('rm hold'));
  const program = `python3 -u -c 'exec(open("cli" + "ent").read()); print("line\\n" * 99)' >out 2>&1`;
  const script = `${HELD}; ${program} & ${until('[ -e runs ]')}; plumpos migrate $! n1 >&2; touch go; wait $!; cat out`;
  t.regex(await sh(script), /^(line\n){99}\n.*add --forward 6042/);
});

test.serial('a refusal outlasts a restart of the agent, and no checkpoint hides it', async (t) => {
  const job = `sh -c './client; touch tried; ${until('[ -e end ]')}'`;
  await sh(`(plumpos run --on n1 ${job} & echo $! >pid; wait $!; echo $? >status) </dev/null >/dev/null 2>&1 &
    ${until('[ -e tried ]')}`);
  await lab.on('head', 'sh', '-c', killAgent(true));
  await sh.until('plumpos checkpoint $(cat pid) 2>&1 | grep -c "forward 6042"', '1');
  await sh('touch end; kill $(cat server)');
  t.is(await sh.until('cat status', '1'), '1');
});
