// A resume takes back what its job has changed since the checkpoint, and nothing else.
import test from 'ava';
import { cutPower, labForRepeats, LISTING, loseHost, newPlace, savedJob } from '../../helpers/jobs/interrupted-jobs.ts';
import { until } from '../../helpers/jobs/unreached-cases.ts';
import { failAt, faultyAgents, signalAgent } from '../../helpers/lab/agents.ts';
import { testNothingLeftBehind, untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';

const lab = labForRepeats();
const APPENDS = { before: 'echo one >>lines', after: 'echo two >>lines' };
const logsOf = (id) => `/run/plumpos/undo/$(id -u)/${id}`;

for (const options of ['--on n1', '--home'])
  test.serial(`a job with ${options} that is saved by hand gets its files, modes and links back`, async (t) => {
    const job = await savedJob(t, lab, {
      options,
      before: 'mkdir d; echo a >d/a; echo b >b; ln -s b l; chmod 640 b; mkfifo p; exec 3<d/a 4>held; echo 1 >&4',
      after: `[ "$(stat -c %a b)" = 640 ]; ln b c; rm b l p; chmod 400 c; mv d e; rm e/a; mv held e; echo 2 >&4
        mkdir n; echo n >>n/n; chmod 500 n; cat <&3 >>read`,
    });
    const finished = await job.listing();
    await job.kill();
    t.is((await job.resume()).status, 0);
    t.is(await job.listing(), finished);
    t.is(await job.sh(`sleep 1; ls ${logsOf(job.id)}* 2>/dev/null | wc -l`), '0');
  });

for (const [what, change, file] of [
  ['appended to its file', 'echo other >>lines', 'lines'],
  ['replaced its file', 'cp lines x; mv x lines', 'lines'],
  ['changed the mode of its file', 'chmod 600 lines', 'lines'],
  ['edited its new file', 'echo other >>new', 'new'],
  ['taken a name that it has removed', 'echo other >old', 'old'],
])
  test.serial(`a resume changes nothing if somebody has ${what}`, async (t) => {
    const job = await savedJob(t, lab, {
      ...APPENDS,
      setUp: 'echo old >old',
      after: `${APPENDS.after}; rm -f old; echo n >new`,
    });
    await job.kill();
    await job.sh(change);
    const before = await job.listing();
    const { status, stderr } = await job.resume();
    t.is(status, 125);
    t.regex(
      stderr,
      new RegExp(`has also changed \\S+/${file} since the checkpoint; 'plumpos resume --no-undo ${job.id}'`),
    );
    t.regex(await job.sh('plumpos checkpoint --list'), /cannot be resumed: another program/);
    t.is(await job.listing(), before);
    t.is((await job.resume('--no-undo')).status, 0);
    t.is(await job.sh('grep -c two lines'), '2');
  });

test.serial("a line that somebody has put between two of the job's refuses the resume", async (t) => {
  const after = 'echo two >>lines; until grep -q other lines; do sleep 0.1; done; echo three >>lines';
  const setUp = `(until grep -qs two lines; do sleep 0.1; done; echo other >>lines) </dev/null >/dev/null 2>&1 &`;
  const job = await savedJob(t, lab, { ...APPENDS, after, setUp });
  await job.kill();
  t.regex((await job.resume()).stderr, /has also changed \S+\/lines/);
  t.is(await job.sh('xargs <lines'), 'one two other three');
});

test.serial("others' new entries, their earlier lines and the user's caches stay", async (t) => {
  const after = 'mkdir -p new; echo job >>new/job; echo job >>~/.cache/shared';
  const job = await savedJob(t, lab, { setUp: 'mkdir -p ~/.cache', after });
  await job.kill();
  await job.sh('echo other | tee new/other other >>~/.cache/shared');
  t.is((await job.resume()).status, 0);
  t.is(await job.sh('cat new/* other ~/.cache/shared | xargs'), 'job other other job other job');
});

test.serial('a resume does not write to a file that has taken the name of an open one', async (t) => {
  const setUp = `(${until('[ -e rotate ]')}; mv out old; echo other >out) </dev/null >/dev/null 2>&1 &`;
  const after = `touch rotate; ${until('grep -qs other out')}; echo two >&3`;
  const job = await savedJob(t, lab, { setUp, before: 'exec 3>out; echo one >&3', after });
  await job.kill();
  t.regex((await job.resume()).stderr, /out was replaced by another file/);
  t.is(await job.sh('cat old out | xargs'), 'one two other');
});

test.serial("somebody else's file does not go back with a directory that the job has moved", async (t) => {
  const job = await savedJob(t, lab, { after: 'rm -rf stage; mkdir -p stage/deep; mv stage final' });
  await job.kill();
  await job.sh('echo mine >final/deep/notes');
  t.regex((await job.resume()).stderr, /\/final\/deep\/notes has changed since the job moved/);
  t.is(await job.sh('cat final/deep/notes'), 'mine');
});

test.serial("nor does somebody else's older directory, while the job's own work in it is taken back", async (t) => {
  const setUp = 'mkdir -p thesis/__pycache__ stage/deep; echo mine | tee thesis/text thesis/swap';
  const after = 'mv stage final; sleep 0.1; echo job >>final/deep/lines';
  const job = await savedJob(t, lab, { setUp, after });
  await job.kill();
  for (const change of ['mv thesis final', 'rm final/thesis/swap']) {
    await job.sh(change);
    t.regex((await job.resume()).stderr, /\/final\/thesis has changed since the job moved/, change);
  }
  await job.sh('mv final/thesis .');
  t.is((await job.resume()).status, 0);
  t.is(await job.sh('cat thesis/text final/deep/* | xargs'), 'mine job');
});

for (const [what, work] of [
  ['written into it', 'echo job >final/thesis/index'],
  ['changed its mode', 'chmod -R go-rwx final'],
  ['moved its own work into it', 'mv work final/thesis'],
])
  test.serial(`somebody else's directory does not become the job's because the job has ${what}`, async (t) => {
    const setUp = `mkdir thesis stage; echo mine >thesis/text
      (${until('[ -d final ]')}; sleep 0.1; mv thesis final) </dev/null >/dev/null 2>&1 &`;
    const after = `mkdir work; echo >work/a; mv stage final; ${until('[ -d final/thesis ]')}; sleep 0.1; ${work}`;
    const job = await savedJob(t, lab, { setUp, after });
    await job.kill();
    t.regex((await job.resume()).stderr, /\/final\/thesis has changed since the job moved/);
    t.is(await job.sh('cat final/thesis/text'), 'mine');
  });

test.serial("somebody else's directory does not pass for one that the job has removed", async (t) => {
  const setUp = 'mkdir -p final/plots stage mine; touch final/plots/old mine/swap; echo mine >mine/text';
  const job = await savedJob(t, lab, { setUp, after: 'rm -rf final stage/*; echo job >stage/new; mv stage final' });
  await job.kill();
  await job.sh('mv mine final/plots; rm final/plots/swap');
  t.regex((await job.resume()).stderr, /\/final\/plots has changed since the job moved/);
  t.is(await job.sh('cat final/plots/text'), 'mine');
});

test.serial("others' files stay in a cache that the job has created", async (t) => {
  const job = await savedJob(t, lab, { after: 'mkdir -p .cache/own; echo job >.cache/own/file' });
  await job.kill();
  await job.sh('echo mine >.cache/token');
  t.is((await job.resume()).status, 0);
  t.is(await job.sh('cat .cache/token'), 'mine');
});

test.serial('a new directory is not left behind with nothing but its cache', async (t) => {
  const after = '[ -d model ] || { mkdir -p model/.cache; echo job | tee model/.cache/a.pyc >model/weights; }';
  const job = await savedJob(t, lab, { after });
  await job.kill();
  t.regex((await job.resume()).stderr, /\/model\/\.cache[^]*--no-undo/);
  t.is(await job.sh('cat model/weights model/.cache/a.pyc | xargs'), 'job job');
});

test.serial('caches and directories that are gone neither cost a file nor hinder the undo', async (t) => {
  const after = `mv ~/.cache/part result; mkdir -p gone/tmp; rmdir gone/tmp
    mkdir code; echo >code/module.py; (cd code; python3 -c 'import module')`;
  const job = await savedJob(t, lab, { before: 'mkdir -p .cache; HOME=$PWD; echo whole >~/.cache/part', after });
  await job.kill();
  await job.sh('rmdir gone');
  t.is((await job.resume()).status, 0);
  t.is(await job.sh('cat result'), 'whole');
});

test.serial('a resume that another check refuses has taken nothing back', async (t) => {
  const job = await savedJob(t, lab, APPENDS);
  await job.kill();
  await job.sh(`echo '# edited' >>../${job.name}.sh`);
  t.regex((await job.resume()).stderr, /\.sh has changed since the checkpoint/);
  t.is(await job.sh('xargs <lines'), 'one two');
});

for (const [redirect, what] of [
  ['>>out', 'that the deputy appends to'],
  ['>>out 2>&1', "that also has the deputy's messages"],
  ['>out 2>&1', 'that the job has opened'],
])
  test.serial(`an output ${what} has each line of one try`, async (t) => {
    const job = await savedJob(t, lab, { before: 'echo one', after: 'echo two $(date +%N)', redirect });
    await job.sh.until('grep -c two out', '1');
    await job.sh(`plumpos kill ${job.pid}`);
    await job.status();
    t.is((await job.resume()).status, 0);
    t.regex(await job.sh('cat out'), /^one\ntwo \d+$/);
  });

test.serial('a lost job goes on by itself, and each of its lines is there once', async (t) => {
  const job = await savedJob(t, lab, { ...APPENDS, options: '--on n1,n2 --checkpoint 1h' });
  await loseHost(lab, job.pid, () => job.open('b'));
  t.is(await job.status(), 0);
  t.is(await job.sh('xargs <lines'), 'one two');
});

test.serial('a retry finds the files of the failed try, also if that has a checkpoint', async (t) => {
  const { sh, gates, start, reach, open, save, status } = await newPlace(lab);
  const job = `[ -e restart ] && exit; : >${gates}/a.at; ${until(`[ -e ${gates}/a.go ]`)}; touch restart; false`;
  await start(`plumpos batch --retries 2 '${job} #' ::: 1`);
  await reach('a');
  const id = await save(JSON.parse(await sh('plumpos ps --json'))[0].pid);
  await open('a');
  t.is(await status(), 0);
  await sh(`plumpos checkpoint --remove ${id}`);
});

test.serial('a job that has ended with 0 while the agent was away is not taken back', async (t) => {
  const job = await savedJob(t, lab, APPENDS);
  await lab.on('head', 'sh', '-c', signalAgent(true, 'STOP'));
  await job.open('b');
  await job.sh.until(`find ${logsOf(job.id)}.*.out -size +8c | wc -l`, '1');
  await job.sh('sync -f .; sleep 1');
  await cutPower(lab);
  t.regex((await job.resume()).stderr, /has since ended with status 0; 'plumpos resume --no-undo/);
  t.is(await job.sh('xargs <lines'), 'one two');
});

test.serial('a job that a power cut of home has interrupted is taken back, whatever its disk has kept', async (t) => {
  for (const flush of [':', 'sync -f .']) {
    const after = `echo two >>lines; echo new >tmp; mv tmp state; echo X 1<>cells; ${flush}; echo three >>lines`;
    const job = await savedJob(t, lab, {
      before: 'echo one >>lines; echo old >state; echo abc >cells',
      after: `grep -q old state; grep -q abc cells; ${after}`,
    });
    await cutPower(lab);
    t.like(await job.resume(), { status: 0 });
    t.is(await job.sh('cat lines state | xargs'), 'one two three new');
  }
});

test.serial(
  "somebody else's file does not go back with a directory that was moved just before a power cut",
  async (t) => {
    const job = await savedJob(t, lab, { setUp: 'mkdir stage', after: 'mv stage final' });
    await cutPower(lab);
    await job.sh('echo mine >final/notes');
    t.regex((await job.resume()).stderr, /\/final\/notes/);
    t.is(await job.sh('cat final/notes'), 'mine');
  },
);

test.serial(
  'the first job after a power cut starts where the first one before it is still being removed',
  async (t) => {
    await cutPower(lab);
    const earlier = await newPlace(lab);
    await earlier.start(`plumpos run --now --on n1 sh -c ': >${earlier.gates}/a.at; sleep 1000'`);
    await earlier.reach('a');
    await cutPower(lab);
    t.is(await earlier.sh('plumpos run --now --on n1 echo started'), 'started');
  },
);

test.serial('a job whose log would exceed its limit runs on, and is not resumed', async (t) => {
  const job = await savedJob(t, lab, { setUp: 'truncate -s 3G large', after: 'rm large; echo two >>lines' });
  await job.kill();
  t.regex((await job.resume()).stderr, /log of the job's changes is incomplete.*--no-undo/);
  t.is(await job.sh('ls; cat lines'), 'lines\ntwo');
});

test.serial('a log that has lost its end refuses the resume', async (t) => {
  const job = await savedJob(t, lab, { after: 'echo 1 >a; echo 2 >b; sleep 5' });
  await job.kill();
  await job.sh(`truncate -s -200 ${logsOf(job.id)}.1`);
  t.regex((await job.resume()).stderr, /is incomplete/);
  t.is(await job.sh('cat a b | xargs'), '1 2');
});

test.serial("a confined user's undo follows no link, and obeys her present list", async (t) => {
  const setUp =
    'mkdir -p ~/private out; echo secret >~/private/lines; ln -s ~/private own; plumpos confine ~/disk ~/gates >/dev/null';
  const job = await savedJob(t, lab, { setUp, before: 'echo one >>out/lines', after: 'echo two >>out/lines' });
  t.teardown(() => job.sh('plumpos confine --off'));
  await job.kill();
  await job.sh('mv out moved; ln -s own out');
  t.regex((await job.resume()).stderr, /has also changed \S+\/out\/lines/);
  await job.sh('rm out; mv moved out; plumpos confine --read out');
  t.regex((await job.resume()).stderr, /out\/lines, which your list no longer allows/);
  t.is(await job.sh('cat ~/private/lines out/lines | xargs'), 'secret one two');
  await job.sh('plumpos confine --remove out');
  t.is((await job.resume()).status, 0);
  t.is(await job.sh('xargs <out/lines'), 'one two');
});

test.serial('what an undo has removed comes back if the job cannot be restored', async (t) => {
  await faultyAgents(lab, ['head']);
  await untilAllCanMigrate(lab);
  const job = await savedJob(t, lab, {
    ...APPENDS,
    setUp: 'echo old >old',
    after: 'echo two | tee new >>lines; rm old',
  });
  await job.kill();
  const finished = await job.sh(LISTING);
  await failAt(lab, 'head', [{ place: 'home.restore', action: 'fail' }]);
  t.is((await job.resume('--on n1')).status, 125);
  t.is(await job.listing(), finished);
  t.is((await job.resume('--on n1')).status, 0);
  t.is(await job.listing(), finished);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
