// A detached sweep belongs to the head: it outlives its terminal, its processes, the agent and a power cut.
import test from 'ava';
import type { SweepView } from '#runtime/common/model/job/submission.ts';
import { killAgent } from '../../helpers/lab/agents.ts';
import { addHeadDisks, cutHeadPower } from '../../helpers/lab/head-disks.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const NODES = ['n1', 'n2'];
const lab = new LabUnderTest();

test.before(() => upForJobs(lab, NODES, ...nativeOr()));
test.after.always(() => lab[Symbol.asyncDispose]());

const numbers = (count: number) => Array.from({ length: count }, (_, index) => `${index + 1}`);
const sorted = (text: string) => text.split(/\s+/).toSorted((a, b) => Number(a) - Number(b));
/** A job that waits while the file `hold` exists. */
const HELD = 'while [ -e hold ]; do sleep 0.1; done';

async function sweepOf(number: string): Promise<SweepView | undefined> {
  const all = JSON.parse(await userShell(lab, '.')('plumpos sweeps --json')) as SweepView[];
  return all.find((sweep) => `${sweep.number}` === number);
}

test.serial(
  'a sweep has the lists, environment, functions and limits of its submission, and uses the nodes',
  async (t) => {
    const sh = userShell(lab, 'copied');
    const submit = `show() { echo "$1 $2 $WORD $(umask) $(ulimit -n) $(nice)"; }; export -f show
umask 027; ulimit -n 500
printf '1\\n2\\n' | WORD=kept nice -n 3 plumpos batch --detach -k -j1 --not head --joblog log '${HELD}; show {1} {2}' :::: list -`;
    const number = await sh(
      `${scriptFile('submit', submit)}printf 'a\\nb\\n' >list; touch hold; bash submit; echo changed >list; rm hold`,
    );
    const lines = ['a 1', 'a 2', 'b 1', 'b 2'].map((args) => `${args} kept 0027 500 3`);
    t.is(await sh(`plumpos sweeps output --follow ${number}`), lines.join('\n'));
    t.regex(await sh('tail -n +2 log | cut -f 2 | sort -u | xargs'), /^n[12]( n2)?$/);
    t.like(await sweepOf(number), { state: 'done', status: 0, total: 4, done: 4, failed: 0 });
  },
);

test.serial(
  'a sweep outlives a logout, shows its progress, and reports its failures to wait and --on-end',
  async (t) => {
    const sh = userShell(lab, 'progress');
    const job = `[ {} -le 2 ] || ${HELD}; [ {} != 4 ]`;
    const submit = `cd progress; plumpos batch --detach --on-end 'echo $SWEEP_NUMBER $SWEEP_STATE $SWEEP_STATUS >>ended' '${job}' ::: 1 2 3 4`;
    await sh('touch hold');
    const number = await lab.on('head', 'su', '-', 'alice', '-c', submit);
    await lab.exec('head', ['loginctl', 'terminate-user', 'alice']);
    const halfway = await lab.until(
      () => sweepOf(number),
      (sweep) => sweep?.done === 2,
    );
    t.true(halfway?.state === 'running' && halfway.expectedEnd !== undefined);
    t.regex(await sh('plumpos sweeps'), new RegExp(`^${number} +running +2/4 +0 +in \\d+ s +\\[ \\{\\} -le 2`, 'm'));
    t.like(await sh.try(`plumpos sweeps remove ${number}`), { status: 1 });
    t.like(await sh.try(`rm hold; plumpos sweeps wait ${number}`), { status: 3 });
    t.regex((await sh.try(`plumpos sweeps output ${number}`)).stderr, /1 of 4 jobs failed:\n {2}job 4, status 1/);
    await sh.until('cat ended', `${number} failed 3`);
    await sh(`plumpos sweeps remove ${number}`);
    t.is(await sweepOf(number), undefined);
  },
);

test.serial('cancel ends a sweep and its jobs, even those that ignore SIGTERM', async (t) => {
  const sh = userShell(lab, 'cancelled');
  const number = await sh(`plumpos batch --detach -j2 'trap "" TERM; touch ran.{}; sleep 600' ::: 1 2 3`);
  await sh.until('echo ran.*', 'ran.1 ran.2');
  await sh(`plumpos sweeps cancel ${number}`);
  t.like(await sh.try(`plumpos sweeps wait ${number}`), { status: 130 });
  await sh.until('plumpos ps --json', '[]');
  t.is(await sh('echo ran.*'), 'ran.1 ran.2');
});

test.serial(
  'the store is private, no job can reach it, and its processes have only the rights of its user',
  async (t) => {
    const [alice, bob] = [userShell(lab, 'private'), userShell(lab, '.', 'bob')];
    const onEnd =
      'id >id; cat /proc/self/oom_score_adj >>id; grep -E "CapEff|CapPrm" /proc/self/status | cut -f 2 >>id';
    const number = await alice(
      `touch hold; SECRET=s3cret plumpos batch --detach --on-end '${onEnd}' '${HELD}; : {}' ::: 1`,
    );
    const search = 'grep -rls s3cret /run/plumpos/submissions/1000/ /var/lib/plumpos/ /var/spool/plumpos/ | wc -l';
    t.not(await alice(search), '0');
    t.deepEqual([await bob(search), await alice(`plumpos run --on n1 sh -c '${search}'`)], ['0', '0']);
    t.is(await bob('plumpos sweeps --json'), '[]');
    t.regex((await bob.try(`plumpos sweeps cancel ${number}`)).stderr, /you have no sweep/);
    t.regex((await alice.try('plumpos run --on n1 plumpos batch --detach true ::: 1')).stderr, /a job cannot submit/);
    await alice('rm hold');
    await alice.until('cat id', [await alice('id'), '0', '0'.repeat(16), '0'.repeat(16)].join('\n'));
  },
);

test.serial('--on-end reads the whole output before wait returns, and a vanished TMPDIR does no harm', async (t) => {
  const sh = userShell(lab, 'end');
  const onEnd = 'sleep 2; plumpos sweeps output $SWEEP_NUMBER >mail';
  const job = `${HELD}; echo out{}; echo err{} >&2`;
  const submit = `TMPDIR=$PWD/tmp plumpos batch -j1 --detach --on-end '${onEnd}' '${job}' ::: 1 2`;
  const number = await sh(`mkdir tmp; touch hold; ${submit}; rm -r tmp hold`);
  t.is(
    await sh(`plumpos sweeps wait ${number} && cat mail && plumpos sweeps output ${number} 2>&1 >/dev/null`),
    'out1\nout2\nerr1\nerr2',
  );
});

test.serial('bad input gets one error at the submission, and leaves no sweep and no changed log', async (t) => {
  const sh = userShell(lab, 'bad');
  const held = await sh(`touch hold; plumpos batch --detach --joblog busy '${HELD}; : {}' ::: 1`);
  await sh(`plumpos batch --joblog log true ::: 1; cp log before; printf 'a,b\\nc\\n' >rows`);
  const counts = 'plumpos sweeps --json | grep -o number | wc -l; ls /run/plumpos/submissions/1000 | grep -c ^[0-9]';
  const before = await sh(counts);
  for (const [args, status, message] of [
    ['--joblog log echo :::: missing', 78, /cannot read the arguments in missing/],
    ['--joblog log --csv echo {2} :::: rows', 78, /rows:2/],
    ['--joblog log --resume false ::: 1', 78, /job 1 in log is not a job of this batch/],
    ['--joblog log --only n9 true ::: 1', 2, /n9/],
    ['--joblog busy true ::: 1', 1, new RegExp(`sweep ${held} is using the job log`)],
  ] as const) {
    const ended = await sh.try(`plumpos batch --detach ${args}`);
    t.like(ended, { status, stdout: '' }, args);
    t.regex(ended.stderr, message);
  }
  t.is(await sh(`cmp log before; ${counts}`), before);
  await sh(`rm hold; plumpos sweeps wait ${held}`);
});

test.serial('a submission refuses endless or huge input, ends at a signal, and leaves nothing behind', async (t) => {
  const sh = userShell(lab, 'endless');
  const entries = 'ls /run/plumpos/submissions/1000 | grep ^[0-9] | xargs';
  const before = await sh(`seq 2000 >list; mkfifo silent; truncate -s 8T huge; ${entries}`);
  const batch = 'plumpos batch --detach';
  for (const [command, message] of [
    [`yes | ${batch} echo`, /at most 10 million lines from stdin/],
    [`${batch} echo :::: /dev/zero`, /at most 1 GB from \/dev\/zero|half of the free space/],
    [`${batch} echo :::: list list list`, /at most 10 million combinations/],
    [`${batch} --pipe wc <huge`, /half of the free space/],
  ] as const) {
    const { status, stdout, stderr } = await sh.try(command);
    t.deepEqual([status === 0, stdout], [false, ''], command);
    t.regex(stderr, message);
  }
  for (const [signal, lists] of [
    ['INT', 'list list'],
    ['TERM', 'list list'],
    ['INT', 'silent'],
  ]) {
    const ended = await sh.try(
      `timeout --foreground --preserve-status -k 10 -s ${signal} 3 ${batch} echo :::: ${lists}`,
    );
    t.like(ended, { status: 130, stdout: '' }, `${signal} ${lists}`);
  }
  t.is(await sh(`rm huge; ${entries}`), before);
  const number = await sh(`seq 2 >silent & bash -c '${batch} -k echo :::: silent ::::+ <(echo a; echo b)'`);
  t.is(await sh(`plumpos sweeps output --follow ${number}`), '1 a\n2 b');
});

test.serial(
  'each output appears once although the sweep, its supervisor and the agent are killed or stopped',
  async (t) => {
    const sh = userShell(lab, 'killed');
    // Job 2 has failed before, and job 3 fails in this sweep. Only the first is for --resume-failed.
    // The last jobs are held, so that the sweep is still there for each fault.
    const job = `'echo {} >>runs.log; sleep 0.2; [ {} -le 100 ] || ${HELD}; echo {}; [ ! -e fail.{} ]'`;
    await sh(`touch fail.2; plumpos batch --joblog log ${job} ::: 1 2 >/dev/null 2>&1; mv fail.2 fail.3; rm runs.log`);
    const number = await sh(`touch hold; seq 120 | plumpos batch --detach -j4 --joblog log --resume-failed ${job}`);
    const followed = sh(`plumpos sweeps output --follow ${number}`);
    const kill = (name: string) => `pkill -KILL -u alice -f 'tools.cjs interna[l]-${name}'`;
    const faults = [
      kill('sweep'),
      kill('supervisor'),
      killAgent(true),
      'systemctl stop plumpos; systemctl start plumpos',
    ];
    // A fault would repeat job 3 if it were not in the log yet.
    await sh.until('cut -f 1 log | grep -cx 3', '1');
    for (const [index, fault] of faults.entries()) {
      await sh.until(`[ $(wc -l <log) -gt ${20 * (index + 1)} ] && echo reached`, 'reached');
      await lab.on('head', 'sh', '-c', fault);
    }
    await sh('rm hold');
    t.deepEqual(sorted(await followed), numbers(120).slice(1));
    t.deepEqual(sorted(await sh('tail -n +4 log | cut -f 1')), numbers(120).slice(1));
    t.is(await sh('grep -cx 3 runs.log'), '1');
    t.like(await sweepOf(number), { status: 3, done: 120, failed: 1 });
  },
);

test.serial(
  'a power cut of home in the middle of 200 jobs loses no result, and repeats no job that was logged',
  async (t) => {
    const sh = userShell(lab, 'disk');
    await addHeadDisks(lab);
    await sh.until('plumpos sweeps --json', '[]');
    await sh.until('plumpos run true && echo ready', 'ready');
    // The file `running` is not on a disk, so it is gone after the cut.
    const long = `--wrap 'echo start \${SLURM_RESTART_COUNT:-0}; while [ -e ~/running ]; do sleep 0.1; done'`;
    const ids = await sh(
      `touch ~/running; sbatch --parsable -o plain ${long}; sbatch --parsable --requeue -o again ${long}`,
    );
    const [plain, again] = ids.split('\n');
    const pending = await sh(`sbatch --parsable -d afterany:${plain} -o pending --wrap 'echo ran'`);
    await sh.until('cat plain again | xargs', 'start 0 start 0');
    const holdLast = '[ {} -lt 200 ] || while [ -e ~/running ]; do sleep 0.1; done';
    const number = await sh(
      `seq 200 | plumpos batch --detach --joblog log 'echo {} >>~/runs.log; sleep 0.1; ${holdLast}; echo {} >result.{}; echo {}'`,
    );
    await sh.until('[ $(wc -l <log) -gt 100 ] && echo reached', 'reached');
    let logged = [];
    await cutHeadPower(lab, async () => void (logged = sorted(await sh('tail -n +2 log | cut -f 1'))));
    t.true(logged.length >= 99 && logged.length < 200, `${logged.length} jobs were logged`);

    await lab.until(
      () => sweepOf(number).catch(() => undefined),
      (sweep) => sweep?.ended !== undefined,
    );
    t.like(await sweepOf(number), { state: 'done', done: 200 });
    for (const results of ['cat result.*', `plumpos sweeps output ${number}`, 'tail -n +2 log | cut -f 1'])
      t.deepEqual(sorted(await sh(results)), numbers(200), results);
    const runs = sorted(await sh('cat ~/runs.log'));
    t.deepEqual(
      logged.filter((job) => runs.includes(job)),
      [],
    );
    await sh.until(`sacct -nXP -o state -j ${plain},${again},${pending} | xargs`, 'FAILED COMPLETED COMPLETED');
    t.is(await sh('cat again pending | xargs'), 'start 1 ran');
  },
);
