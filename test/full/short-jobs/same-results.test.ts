// Random sweeps give the same results with and without the reuse of jobs. PLUMPOS_SEED chooses them.
import test from 'ava';
import { startFuzz } from '../../helpers/common/fuzz.ts';
import { upForJobs } from '../../helpers/lab/jobs-room.ts';
import { CAN_RUN_NATIVE, LabUnderTest } from '../../helpers/lab/lab.ts';
import { NEXT_COMMANDS } from '../../helpers/lab/reused-jobs.ts';
import { scriptFile, userShell } from '../../helpers/lab/user-shell.ts';

const COMMANDS = 60;
/** A job with a host name of its own runs no other command. No command here reads that name. */
const WITHOUT_REUSE = '--own-hostname';
const lab = new LabUnderTest();
const nativeTest = CAN_RUN_NATIVE ? test.serial : test.serial.skip;
const fuzz = startFuzz();
const pick = (choices) => choices[fuzz.below(choices.length)];

test.before(() => CAN_RUN_NATIVE && upForJobs(lab, ['n1', 'n2'], '--native'));
test.after.always(() => lab[Symbol.asyncDispose]());

/** Each command first reports what it finds of others. One that is steered waits for that in its first try. */
const JOB = `#!/bin/bash
ls /dev/shm | grep left; tail -n +2 /proc/sysvipc/shm; grep -s sleep /proc/[0-9]*/comm
echo out $1 $PARALLEL_SEQ; echo err $1 >&2; echo $2 >file.$1
case $2 in
fail) exit 3 ;;
crash) kill -USR1 $$ ;;
flaky) mkdir tried.$1 2>/dev/null && exit 4 ;;
refused) cat ~/.ssh/id_rsa 2>/dev/null ;;
shm) touch /dev/shm/left ;;
ipc) ipcmk -M 4096 >/dev/null ;;
background) sleep 0.5 >/dev/null 2>&1 & ;;
large) seq 40000 ;;
pid) echo $$ >lock; rm -f lock ;;
move | stop | kill | lose) mkdir tried.$1 2>/dev/null && until [ -e go.$1 ]; do sleep 0.1; done ;;
esac
echo end $1`;
const HABITS = ['fail', 'crash', 'flaky', 'refused', 'shm', 'ipc', 'background', 'large', 'pid'];

/** What happens to a command while it runs. */
const STEERING = {
  move: (sh, { pid, host }) => sh(`plumpos migrate ${pid} ${host === 'n1' ? 'n2' : 'n1'}`),
  stop: (sh, { pid }) => sh(`plumpos stop ${pid}; plumpos cont ${pid}`),
  kill: (sh, { pid }) => sh(`plumpos kill ${pid}; plumpos wait ${pid}; true`),
  async lose(sh, { pid, host }) {
    await lab.ok('cut', host);
    await sh.until(`plumpos forget ${pid} && echo gone`, 'gone');
    await lab.ok('mend');
    await sh.until('plumpos nodes | grep -c alive', '3');
  },
};

/** A lost host takes its other commands with it, so only a sweep of one command at a time loses one. */
function randomSweep(isSerial) {
  const habits = Array.from({ length: COMMANDS }, () => (fuzz.below(4) === 0 ? pick(HABITS) : 'plain'));
  for (const steering of Object.keys(STEERING).filter((name) => isSerial || name !== 'lose'))
    habits[fuzz.below(COMMANDS)] = steering;
  const options = [`-j ${isSerial ? 1 : 4}`, pick(['', '--retries 2']), pick(['', '--tag', '--results res'])];
  return { habits, options: options.join(' ') };
}

/** Runs the sweep, and returns all that its user could compare. */
async function outcomeOf(directory, { habits, options }, isDetached) {
  const sh = userShell(lab, directory);
  const list = habits.map((habit, index) => `${index + 1} ${habit}`).join('\n');
  await sh(`${scriptFile('job', JOB)}${scriptFile('list', list)}mkdir -p ~/.ssh; echo key >~/.ssh/id_rsa`);
  const batch = `plumpos batch -k --not head --colsep ' ' --joblog log ${options} ./job <list`;
  const detached = `n=$(${batch.replace('batch', 'batch --detach')}); plumpos sweeps wait $n 2>/dev/null; status=$?
    plumpos sweeps output $n; exit $status`;
  const history = async () => JSON.parse(await sh('plumpos history ended --json'));
  const { length: earlierRows } = await history();
  const ended = sh.try(isDetached ? detached : batch);
  for (const [index, habit] of habits.entries()) {
    if (!(habit in STEERING)) continue;
    await sh.until(`ls -d tried.${index + 1}`, `tried.${index + 1}`);
    const isIt = ({ label, state }) => label.job === index + 1 && state === 'running';
    const jobs = await lab.until(
      async () => JSON.parse(await sh('plumpos ps --json')),
      (all) => all.some(isIt),
    );
    await STEERING[habit](sh, jobs.find(isIt));
    await sh(`touch go.${index + 1}`);
  }
  const { status, stdout, stderr } = await ended;
  await sh.until('plumpos ps --json', '[]');
  const rowText = (row) =>
    JSON.stringify([row.label, row.command, row.hosts.length, row.status, row.cause]).replace(
      /sweep \d+|"number":\d+/,
      '',
    );
  return {
    status,
    stdout,
    errors: stderr.split('\n').filter((line) => /(^|\t)err \d+$/.test(line)),
    log: await sh('cut -f 1,6- log | sort -n'),
    files: await sh('{ grep . file.*; [ ! -d res ] || grep -r -v "plumpos run:" res; } | sort'),
    history: (await history()).slice(earlierRows).map(rowText).toSorted(),
  };
}

for (const [index, isSerial, isDetached] of [
  [1, true, fuzz.below(2) === 0],
  [2, false, false],
  [3, false, true],
])
  nativeTest(`random sweep ${index} has the same statuses, output, log, files and history with reuse`, async (t) => {
    const sweep = randomSweep(isSerial);
    t.log(`PLUMPOS_SEED=${fuzz.seed}: ${sweep.options}${isDetached ? ' --detach' : ''}`);
    const nextCommands = async () => Number(await userShell(lab, '.')(NEXT_COMMANDS));
    const before = await nextCommands();
    const plain = await outcomeOf(
      `plain-${index}`,
      { ...sweep, options: `${sweep.options} ${WITHOUT_REUSE}` },
      isDetached,
    );
    t.is(await nextCommands(), before);
    t.deepEqual(await outcomeOf(`reused-${index}`, sweep, isDetached), plain);
    t.true((await nextCommands()) > before + COMMANDS / 10);
    t.true(plain.log.split('\n').length >= COMMANDS);
  });
