// No repeat doubles appended lines, splices two tries into one stdout, or sends data again unasked.
import test from 'ava';
import { cutPower, labForRepeats, loseHost, newPlace, QUIET, savedJob } from '../../helpers/jobs/interrupted-jobs.ts';
import { until } from '../../helpers/jobs/unreached-cases.ts';

const lab = labForRepeats();

/** Starts a detached sweep of one job, which waits after `work`. */
async function sweepWith(work, options = '--only n1,n2') {
  const place = await newPlace(lab);
  const { sh, gates, reach, open } = place;
  const command = `${work}; : >${gates}/{}.at; ${until(`[ -e ${gates}/{}.go ]`)}`;
  const number = /\d+/.exec(await sh(`plumpos batch --detach ${options} '${command}' ::: a`))?.[0];
  await reach('a');
  const [{ pid }] = JSON.parse(await sh('plumpos ps --json'));
  const end = async () => {
    await open('a');
    const { status } = await sh.try(`plumpos sweeps wait ${number}`);
    return { status, text: (await sh.try(`plumpos sweeps output ${number} 2>&1`)).stdout };
  };
  return { sh, number, pid, end };
}

const refusalOf = (number) => new RegExp(`has appended to \\S*all.txt: .*'plumpos sweeps retry ${number}'.*--retries`);

test.serial('a sweep repeats a lost job that has appended only when it is asked to', async (t) => {
  const { sh, number, pid, end } = await sweepWith('mkdir -p errors; echo line >>all.txt 2>>errors/all.txt');
  await loseHost(lab, pid);
  const { status, text } = await end();
  t.is(status, 1);
  t.regex(text, refusalOf(number));
  t.is(
    await sh(
      `wc -l <all.txt; plumpos sweeps retry ${number} >/dev/null; plumpos sweeps wait ${number} >/dev/null; wc -l <all.txt`,
    ),
    '1\n2',
  );
  t.is(await sh('ls /run/plumpos/undo/$(id -u)'), '');
});

for (const [what, work, options] of [
  ['has --retries', 'echo line >>all.txt', '--only n1,n2 --retries 2'],
  [
    'has appended only to emptied files, stderr, hidden directories and logs',
    ': >own; echo 1 >>own; ls -d missing 2>>errors; mkdir -p .h; for f in .h/x log a.log log.1; do echo 1 >>$f; done',
    undefined,
  ],
])
  test.serial(`a sweep repeats a lost job that ${what}`, async (t) => {
    const { pid, end } = await sweepWith(work, options);
    await loseHost(lab, pid);
    t.like(await end(), { status: 0 });
  });

test.serial('a second try with other output fails, unless only its stderr differs', async (t) => {
  for (const [stream, expected] of [
    [1, 1],
    [2, 0],
  ]) {
    const { sh, gates, start, reach, open, status } = await newPlace(lab);
    const job = `sh -c 'date +%N >&${stream}; : >${gates}/a.at; ${until(`[ -e ${gates}/a.go ]`)}'`;
    const pid = await start(`plumpos run --on n1,n2 --retries 1 ${job} >>out 2>>err`);
    await reach('a');
    await sh.until('cat out err | wc -l', '1');
    await loseHost(lab, pid, () => open('a'));
    t.is(await status(), expected);
    t.regex(await sh('cat err'), /repeated its work with other output/);
  }
});

test.serial('a job with a connection to another program is resumed only with --send-again', async (t) => {
  const listen = (port) =>
    `python3 -c 'import socket, time; s = socket.create_server(("127.0.0.1", ${port})); open("${port}", "w").close(); c = s.accept(); open("taken", "w").close(); time.sleep(60)' ${QUIET} & ${until(`[ -e ${port} ]`)}`;
  const outside = await savedJob(t, lab, {
    setUp: listen(5601),
    before: `exec 3<>/dev/tcp/127.0.0.1/5601; ${until('[ -e taken ]')}`,
    after: ':',
    options: '--on n1 --forward 5601',
  });
  await outside.kill();
  t.regex((await outside.resume()).stderr, /connection to port 5601 of another program.*'plumpos resume --send-again/);
  t.is((await outside.resume('--send-again')).status, 0);
  const inside = await savedJob(t, lab, {
    before: `${listen(5602)}; exec 3<>/dev/tcp/127.0.0.1/5602; ${until('[ -e taken ]')}`,
    after: 'kill $!',
  });
  await inside.kill();
  t.is((await inside.resume()).status, 0);
});

for (const options of ['--only n1,n2', '--home --nomig'])
  test.serial(`a sweep with ${options} doubles no line after a power cut of home`, async (t) => {
    const { sh, number, end } = await sweepWith('echo line >>all.txt', options);
    await sh('sync -f .');
    await cutPower(lab);
    const { status, text } = await end();
    t.is(status, 1);
    t.regex(text, refusalOf(number));
    t.is(await sh('cat all.txt'), 'line');
  });
