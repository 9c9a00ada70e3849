// A user looks inside a detached sweep and steers it, in the terminal and in the page.
import test from 'ava';
import type { SweepDetails } from '#runtime/common/model/job/submission.ts';
import { labForJobs } from '../../helpers/lab/lab-fixtures.ts';
import { tunnelTo } from '../../helpers/lab/lab-tunnel.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';
import { startBrowser } from '../../helpers/tools/browser.ts';
import { notice } from '../../helpers/tools/web-page.ts';

const lab = labForJobs();
const sh = userShell(lab, 'steering');

/** Job 7 hangs and job 9 fails. The jobs after 12 wait while the file `hold` exists. Each start is noted in `starts`. */
const SIMULATE = `#!/bin/sh
echo $1 >>starts; echo "seed $1 begins"
[ $1 != 7 ] || [ -e fixed ] || { echo "no <b>convergence"; sleep 1000; }
[ $1 != 9 ] || [ -e fixed ] || { echo singular >&2; exit 4; }
[ $1 -le 12 ] || while [ -e hold ]; do sleep 0.1; done`;
const JOBS = 30;

const submit = (options = '') =>
  sh(`${scriptFile('sim', SIMULATE)}rm -f starts fixed; touch hold
    plumpos batch --detach ${options} './sim {} 2>&2' ::: $(seq ${JOBS})`);
const detailsOf = async (number: string) =>
  JSON.parse(await sh(`plumpos sweeps show ${number} --json`)) as SweepDetails;
const untilDetails = (number: string, isWanted: (details: SweepDetails) => boolean) =>
  lab.until(() => detailsOf(number), isWanted);
const LISTED = 'plumpos ps | tail -n +2 | wc -l';

test.serial('a hung job is found, read and killed, and a paused sweep lets a single job pass', async (t) => {
  const number = await submit('--retries 2');
  await untilDetails(number, ({ done, jobs }) => done === 11 && jobs[0]?.slow === true);
  const shown = await sh(`plumpos sweeps show ${number}`);
  t.regex(shown, /^7 +running, slow +\w+ +\d+ s +\.\/sim 7 2>&2\n(.*\n)? +\| no <b>convergence$/m);
  t.regex(shown, /^9 +status 4 +\w+ +\d+ s +\.\/sim 9 2>&2\n(.*\n)? +\| singular$/m);
  t.regex(await sh('plumpos ps'), new RegExp(`running .* sweep ${number} #7: \\./sim 7 2>&2$`, 'm'));
  t.like(await sh.try(`plumpos sweeps output ${number} --job 9`), { stdout: 'seed 9 begins\n', stderr: 'singular\n' });

  const followed = sh(`plumpos sweeps output ${number} --job 7 --follow`);
  await sh(`plumpos sweeps pause ${number}; plumpos sweeps kill ${number} --job 7`);
  t.is(await followed, 'seed 7 begins\nno <b>convergence');
  await sh('rm hold');
  await sh.until(LISTED, '0');
  const starts = await sh('wc -l <starts');
  t.is(await sh('plumpos batch echo ::: single'), 'single');
  t.regex(await sh('plumpos sweeps'), new RegExp(`^${number} +paused `, 'm'));
  t.is(await sh('wc -l <starts'), starts);
  t.true(Number(starts) < JOBS);

  t.like(await sh.try(`plumpos sweeps continue ${number}; plumpos sweeps wait ${number}`), { status: 3 });
  t.is(await sh('sort -nu starts | wc -l; sort -n starts | uniq -d'), `${JOBS}\n9`, 'only the failed job ran twice');
  t.like(await detailsOf(number), {
    done: JOBS,
    failed: 2,
    jobs: [{ job: 7, text: 'signal 15, killed on request' }, { job: 9 }],
  });
  await sh.until(`plumpos history ended --csv | grep -c ',sweep ${number} #7: ./sim 7'`, '1');
  t.like(await sh.try(`plumpos sweeps pause ${number}`), { status: 1 });
});

test.serial(
  "a pause outlasts the sweep's processes and the agent, and the throttle raises and lowers -j",
  async (t) => {
    const count = 'touch now.{}; ls now.* | wc -l >>counts; while [ -e hold ]; do sleep 0.1; done; rm now.{}';
    const number = await sh(`touch hold; plumpos batch --detach -j1 --joblog log '${count}' ::: $(seq 9)`);
    await sh.until('echo now.*', 'now.1');
    await sh(`plumpos sweeps throttle ${number} -j 3`);
    await sh.until('echo now.*', 'now.1 now.2 now.3');
    await sh(`plumpos sweeps throttle ${number} -j 1; plumpos sweeps pause ${number}; rm hold`);
    await untilDetails(number, ({ done }) => done === 3);
    await sh.until('tail -n +2 log | wc -l', '3');
    await lab.on('head', 'sh', '-c', "pkill -9 -f '[i]nternal-s'; systemctl stop plumpos; systemctl start plumpos");
    await sh.until("pgrep -f '[i]nternal-supervisor' >/dev/null && echo back", 'back');
    t.is(await sh('plumpos batch true ::: 1; wc -l <counts'), '3');
    t.is(
      await sh(`plumpos sweeps continue ${number}; plumpos sweeps wait ${number}; tail -n +4 counts | xargs`),
      '1 1 1 1 1 1',
    );
    // The next test names a node, which the new agent may not have met yet.
    await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
  },
);

test.serial('a paused sweep gives up its process, but not while that would repeat a job', async (t) => {
  const start = (options: string, name: string) =>
    sh(`touch hold; plumpos batch --detach --only n1 ${options} \\
      'echo {} >>${name}; echo {}; [ {} != 1 ] || while [ -e hold ]; do sleep 0.1; done; [ {} != 1 ]' ::: 1 2 3`);
  const number = await start('-j1', 'rested');
  const processes = `pgrep -cf '[i]nternal-sweep ${number}'`;
  await sh.until('cat rested', '1');
  t.is(await sh(`plumpos sweeps pause ${number}; sleep 2; ${processes}; rm hold`), '1', 'its job still runs');
  await sh.until(processes, '0');
  t.like(await detailsOf(number), { paused: true, done: 1, failed: 1, interrupted: 0 });
  t.like(await sh.try(`plumpos sweeps resume ${number}; plumpos sweeps wait ${number}`), { status: 3 });
  const { stdout, stderr } = await sh.try(`plumpos sweeps output ${number}; cat rested`);
  t.deepEqual([stdout, stderr.match(/jobs failed/g)?.length], ['1\n2\n3\n1\n2\n3\n', 1]);

  const retried = await start('-j1 --retries 2', 'retried');
  await sh.until('cat retried', '1');
  await sh.try(`plumpos sweeps pause ${retried}; rm hold; sleep 4; plumpos sweeps continue ${retried}
    plumpos sweeps wait ${retried}`);
  t.is(await sh('xargs <retried'), '1 1 2 3');
});

test.serial('retry runs the chosen jobs with new limits, and the others stay failed or missing', async (t) => {
  const job = 'echo {} >>chosen; [ {} = 1 ] || sleep 3; echo {}';
  const number = await sh(`plumpos batch --detach -k -j1 --timeout 2 --halt soon,fail=2 '${job}' ::: 1 2 3 4 5`);
  const retry = (options: string) =>
    sh.try(`plumpos sweeps retry ${number} ${options} && plumpos sweeps wait ${number}`);
  t.regex((await sh.try(`plumpos sweeps wait ${number}`)).stderr, /2 of 5 jobs failed/);
  for (const [options, message] of [
    ['--job 2,1', /job 1 of sweep \d+ has succeeded/],
    ['--job 6', /has no job 6/],
    ['--timeout soon', /--timeout takes a time/],
    ['--mem 900T', /no member can run/],
  ] as const)
    t.regex((await retry(options)).stderr, message);
  t.like(await retry('--job 3 --timeout 1m'), { status: 3 });
  t.like(await detailsOf(number), { done: 3, failed: 1, jobs: [{ job: 2 }] });
  const partly = await retry('--job 2 --job 5');
  t.is(partly.status, 3);
  t.regex(partly.stderr, /lack a result: 1;/);
  t.like(await retry(''), { status: 0 });
  t.is(await sh(`plumpos sweeps output ${number} | xargs; xargs <chosen`), '1 2 3 4 5\n1 2 3 3 2 5 4');

  const large = await sh('plumpos batch --detach --mem 900T true ::: 1');
  t.like(await sh.try(`plumpos sweeps wait ${large}`), { status: 1 });
  await sh(`plumpos sweeps retry ${large} --mem 50M && plumpos sweeps wait ${large}`);
});

test.serial('a grown sweep keeps its numbers through a pause and a retry, and has its log to itself', async (t) => {
  const job = `'echo {}={#} >>grown.ran; until [ -e grown.go ]; do sleep 0.1; done; echo {}; [ {} != y ] || [ -e fixed ]'`;
  const batch = (option: string, list: string) =>
    `plumpos batch ${option} -j1 --tag --joblog grown.log --resume ${job} ::: ${list}`;
  await sh(`touch grown.go; ${batch('', 'a b')}; sed -i '/^1\t/d' grown.log; rm grown.go grown.ran`);
  const number = await sh(batch('--detach', 'x a y b'));
  await sh.until('cat grown.ran', 'x=3');
  await sh(`plumpos sweeps pause ${number}; touch grown.go`);
  await sh.until(`pgrep -fc '[i]nternal-sweep ${number}'; :`, '0');
  t.regex((await sh.try('plumpos batch --joblog ./grown.log true ::: 1')).stderr, /sweep \d+ is using the job log/);
  await sh.try(`plumpos sweeps continue ${number}; plumpos sweeps wait ${number}`);
  await sh(`touch fixed; plumpos sweeps retry ${number} --job 5; plumpos sweeps wait ${number}`);
  t.is(await sh(`xargs <grown.ran; plumpos sweeps output ${number} --job 5`), 'x=3 a=4 y=5 y=5\ny\ty');
});

test.serial('a running job without output gets advice about buffers, and colours are left out', async (t) => {
  const job = String.raw`[ {} = 1 ] || { printf "\033[32mgreen\033[0m\n"; exit 1; }; sleep 1000`;
  const number = await sh(`plumpos batch --detach '${job}' ::: 1 2`);
  await untilDetails(number, ({ running, failed }) => running === 1 && failed === 1);
  t.regex(await sh(`plumpos sweeps show ${number}`), /\| green\n.*buffer.*stdbuf -oL/s);
  const { stdout, stderr } = await sh.try(`plumpos sweeps output ${number} --job 1; plumpos sweeps cancel ${number}`);
  t.is(stdout, '');
  t.regex(stderr, /job 1 has no output yet.*buffer.*flush=True/);
});

test.serial('a killed job does not run again after a restart, although -k has kept it from the log', async (t) => {
  const job =
    'echo {} >>tries.log; [ {} != 3 ] || { sleep 60 >/dev/null 2>&1 & exit; }; until [ -e end ]; do sleep 0.1; done';
  const number = await sh(`plumpos batch --detach -k '${job}' ::: 1 2 3`);
  await untilDetails(number, ({ done, running }) => done === 1 && running === 2);
  await sh(`plumpos sweeps kill ${number} --job 2; pkill -9 -f '[i]nternal-sweep ${number}'`);
  await sh.until('grep -c 1 tries.log', '2');
  t.like(await sh.try(`touch end; plumpos sweeps wait ${number}; grep -c 2 tries.log`), { stdout: '1\n' });
  t.like(await detailsOf(number), { failed: 1 });
  await sh(`for pid in $(plumpos ps | awk 'NR > 1 { print $1 }'); do plumpos kill $pid; done`);
});

for (const options of ['', '--line-buffer', '--results saved'])
  test.serial(`each job's output can be read after a cancel, with ${options || 'no options'}`, async (t) => {
    const job = 'echo out {}; sleep 0.3; echo err {} >&2; echo end {}; [ {} != 2 ] || sleep 1000';
    const number = await sh(`plumpos batch --detach ${options} '${job}' ::: 1 2 3`);
    await untilDetails(number, ({ done, jobs }) => done === 2 && jobs[0]?.lastLines.length === 3);
    await sh(`plumpos sweeps cancel ${number}`);
    for (const seq of [1, 2, 3])
      t.like(await sh.try(`plumpos sweeps output ${number} --job ${seq}`), {
        stdout: `out ${seq}\nend ${seq}\n`,
        stderr: `err ${seq}\n`,
      });
    t.like(await detailsOf(number), { jobs: [{ job: 2, state: 'interrupted' }] });
  });

test.serial("a new batch gets the next free CPU, ahead of an older sweep's queued jobs", async (t) => {
  const job = 'echo {} >>order; until [ -e go.{} ]; do sleep 0.1; done';
  const number = await sh(`rm -f order; plumpos batch --detach --cores all --only n1 -j6 '${job}' ::: $(seq 6)`);
  await sh.until('plumpos ps | grep -c queued; wc -l <order', '5\n1');
  const short = sh(`plumpos batch --cores all --only n1 'echo {} >>order' ::: short`);
  await sh.until('plumpos ps | grep -c queued', '6');
  await sh('touch go.$(cat order)');
  await short;
  t.is(await sh(`plumpos sweeps cancel ${number}; sed -n 2p order`), 'short');
});

test.serial('batch passes --nice and --net host on, and --tagstring starts each line', async (t) => {
  t.is(
    await sh(`plumpos batch -k --nice 5 --tagstring '{#}:{.}' --not head 'nice; : {}' ::: a.x b.x`),
    '1:a\t5\n2:b\t5',
  );
  const address = 'cat /sys/class/net/e*/address';
  t.is(await sh(`plumpos batch --net host '${address}; : {}' ::: 1`), await sh(address));
});

test.serial('the page finds, shows and kills the hung job, and pauses, continues and retries the sweep', async (t) => {
  const number = await submit();
  const server = await sh('plumpos web >web.url 2>web.log </dev/null & echo $!');
  t.teardown(() => sh(`kill ${server}`).then(() => {}));
  await sh.until('wc -l <web.url', '1');
  const url = new URL(await sh('cat web.url'));
  using tunnel = await tunnelTo(lab, 'head', Number(url.port));
  await using browser = await startBrowser();
  const page = await browser.newPage();
  page.setDefaultTimeout(180_000);
  await page.goto(`http://127.0.0.1:${tunnel.port}/${url.hash}&sweeps`);
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click();

  await page
    .getByRole('listitem')
    .filter({ hasText: /Job 7.*running, slow/s })
    .getByRole('button')
    .click();
  t.is(
    await page.getByRole('region', { name: 'Output', exact: true }).innerText(),
    'seed 7 begins\nno <b>convergence\n',
  );
  await click('Kill…');
  await click('Kill job 7');
  t.regex(await notice(page, /has ended|Cannot/), /has ended/);
  await page.getByLabel('Jobs at a time').fill('many');
  await click('Set limit');
  t.regex(await notice(page, 'Cannot throttle'), /takes a number/);
  await click('Pause');
  await notice(page, 'is paused');
  await sh('rm hold; touch fixed');
  await sh.until(LISTED, '0');
  t.like(await detailsOf(number), { paused: true, failed: 2 });
  await click('Continue');
  await click('Retry failed and missing jobs');
  await page.getByText(`${JOBS} done`, { exact: true }).waitFor();
  t.like(await sh.try(`plumpos sweeps wait ${number}`), { status: 0 });
});
