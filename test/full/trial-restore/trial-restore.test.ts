// A checkpoint is tested without any harm to its job, and one that is unusable costs neither the job nor the one before.
import test from 'ava';
import { agentsThatFail } from '../../helpers/jobs/faulty-move/blows.ts';
import { failAt, goOn, hasFailedAt, killAgent } from '../../helpers/lab/agents.ts';
import { checkpointSteps, RIGHT_FRAMES } from '../../helpers/policy/checkpoint-steps.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';
import { testNothingLeftBehind, untilAllCanMigrate } from '../../helpers/lab/lab-fixtures.ts';
import { aliceRuns, giveAlice } from '../../helpers/jobs/migration-checks.ts';

const UNHARMED = 'looked 1\nstatus 0';
const WORK = '/home/alice/passage/work';

const lab = new LabUnderTest();
const alice = (command: string) => aliceRuns(lab, command);
const step = (words: string) => alice(`timeout 200 bash trial.sh ${words}`);
/** A resume continues stopped processes, so a job that is resumed holds only the kinds that have to do with files. */
const startWithFiles = (place: string) =>
  alice(
    `KINDS='files mapped_file deleted_file locks inotify unix_sockets pipes' timeout 200 bash trial.sh start ${place}`,
  );
const stop = (options = '') => lab.as('head', 'alice', `plumpos checkpoint $(cat pid) --stop ${options}`);
const { frames, save, stored } = checkpointSteps(lab);
const arm = (name: string, place: string, action: string) => failAt(lab, name, [{ place, action }]);
const reached = (name: string, place: string) => lab.until(() => hasFailedAt(lab, name, place), Boolean, 120);

test.before(async () => {
  await lab.up('2', '--head', ...nativeOr());
  await agentsThatFail(lab);
  await untilAllCanMigrate(lab);
  await lab.on('head', 'plumpos', 'ctl', 'stay');
  // The second trial is then on n1.
  await lab.on('n2', 'plumpos', 'ctl', 'block');
  await giveAlice(lab, 'kinds.py', 'trial.sh', 'frames.sh');
  // The user may pass through the directory above the job's, but not read it.
  await lab.on('head', 'sh', '-ec', `mkdir -p ${WORK}; chown alice: ${WORK}; chmod 711 ${WORK}/..`);
});
test.after.always(() => lab[Symbol.asyncDispose]());

for (const place of ['--home', '--on n1']) {
  test.serial(`a job continues unharmed after two whole trials that count as failed: ${place}`, async (t) => {
    await step(`start ${place}`);
    t.like(await save(), { tested: true });
    const before = [await step('files'), await stored()];
    for (const name of ['head', 'n1']) await arm(name, 'guests.restore.done', 'fail');
    t.regex((await stop()).stderr, /the job was not stopped, because the trial restore .* failed on head: a test/);
    t.true(await hasFailedAt(lab, 'n1', 'guests.restore.done'));
    t.deepEqual([await step('files'), await stored()], before);
    t.is(await step('finish'), UNHARMED);
  });

  test.serial(`a tested stop changes no file, and the job resumes: ${place}`, async (t) => {
    await startWithFiles(place);
    const before = await step('files');
    const { id, tested } = await save('--stop');
    t.deepEqual([tested, await step('ended'), await step('files')], [true, 'status 75', before]);
    await step(`resume ${id} --on n1`);
    t.regex(await step('finish'), new RegExp(`continues it\n${UNHARMED}$`));
  });
}

test.serial("a trial leaves the job its locks, sends nothing, and is removed if home's agent is killed", async (t) => {
  await startWithFiles('--on n1');
  await arm('head', 'home.restore.done', 'hold');
  const stopping = stop();
  await reached('head', 'home.restore.done');
  const first = 'pid=$(head -n 1 /sys/fs/cgroup/plumpos-jobs/*/cgroup.procs)';
  const inTrial = (command: string) => lab.on('head', 'sh', '-ec', `${first}; ${command}`);
  t.is(await inTrial("awk '/eth0/ { print $11 }' /proc/$pid/net/dev"), '0', 'the packets that it has sent');
  t.is(await inTrial(`stat -c '%s %b' /proc/$pid/root${WORK}/large`), '8388608 0', 'the file is not copied');
  t.is(await alice(`flock -n ${WORK}/flocked echo free || echo held`), 'held');
  await lab.on('head', 'sh', '-c', killAgent(true));
  t.not((await stopping).status, 0);
  t.is(await step('finish'), UNHARMED);
});

test.serial('a job continues if CRIU cannot restore its checkpoint', async (t) => {
  await startWithFiles('--on n1');
  await arm('head', 'home.reserve', 'hold');
  const stopping = stop();
  await reached('head', 'home.reserve');
  await alice(`chmod 600 ${WORK}/large`);
  await goOn(lab, 'head');
  t.regex((await stopping).stderr, /not stopped, .* CRIU cannot restore the job: .*large has bad mode/);
  t.deepEqual(await stored(), []);
  t.is(await step('finish'), UNHARMED);
});

test.serial('a trial passes and changes no file if the job renames its output meanwhile', async (t) => {
  await frames('start write --on n1');
  await arm('head', 'home.prepare', 'hold');
  const saving = save();
  await reached('head', 'home.prepare');
  await frames('rename');
  await lab.until(() => alice('cat frames/out/f1.part'), Boolean);
  const before = await frames('files');
  await goOn(lab, 'head');
  const { id, tested } = await saving;
  t.deepEqual([tested, await frames('files')], [true, before]);
  await frames('kill');
  await frames(`resume ${id}`);
  t.is(await frames('finish'), RIGHT_FRAMES);
});

test.serial('a stop that no member can test says so, and a resume falls back if it is damaged', async (t) => {
  await startWithFiles('--on n1');
  const { id } = await save();
  for (const name of ['head', 'n1']) await arm(name, 'guests.reserve', 'fail');
  t.regex((await stop()).stdout, /it has ended, .*\nthe checkpoint is untested: .*head: a test wants this to fail/);
  t.is(await step('ended'), 'status 75');
  await lab.on('head', 'sh', '-c', 'echo >>"$(ls -t /var/lib/plumpos/checkpoints/*.images | head -n 1)"');
  await step(`resume ${id}`);
  t.regex(await step('finish'), new RegExp(`the newest checkpoint is unusable, so .*\n${UNHARMED}$`));
});

test.serial('a resume whose file is missing keeps the newest checkpoint, and never repeats older work', async (t) => {
  const text = `cd "$(mktemp -d -p .)"; echo data >input
    pause='pause() { touch at$1; until [ -e go$1 ]; do sleep 0.1; done; }'
    plumpos run --on n1 --checkpoint 1h sh -c "$pause; pause 1; echo booked >>ledger; exec 3<input; pause 2" >/dev/null 2>&1 &
    for step in 1 2; do
      until [ -e at$step ]; do sleep 0.1; done
      id=$(plumpos checkpoint --json $! | sed 's/.*"id":"\\([^"]*\\)".*/\\1/'); touch go1
    done
    kill -9 $!; wait $!; touch go2; mv input away
    plumpos resume "$id" 2>&1; echo "status $?"
    mv away input; plumpos resume "$id" 2>/dev/null; echo "status $?"; cat ledger`;
  const { stdout, stderr } = await lab.as('head', 'alice', text);
  t.regex(stdout, /input was deleted or renamed since the checkpoint.*\nstatus 125\nstatus 0\nbooked\n$/s, stderr);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
