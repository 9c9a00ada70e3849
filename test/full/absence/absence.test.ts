// The head loses its own link for longer than `lost-ttl`, while its jobs run on the nodes.
import test from 'ava';
import { settled } from '../../helpers/jobs/faulty-move/blows.ts';
import { killAgent, signalAgent } from '../../helpers/lab/agents.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';
import { goOffline, goOnline } from '../../helpers/lab/offline.ts';
import { userShell } from '../../helpers/lab/user-shell.ts';
import { jobsOf } from '../../helpers/policy/loops.ts';

const lab = labForJobs();
const sh = userShell(lab, 'absence');
const set = (body) => lab.answer('head', '/v1/ctl', { body });
const untilOn = (node, script, text) =>
  lab.until(
    () => lab.on(node, 'sh', '-c', script),
    (seen) => seen === text,
  );

/** Starts a job that writes to NAME.out and NAME.err. Its script must call `ready`. */
async function start(name, options, script) {
  const program = `sh -c 'ready() { : >${name}.ready; }; ${script}'`;
  const ended = sh.try(`plumpos run --now ${options} ${program} >>${name}.out 2>>${name}.err`);
  await sh.until(`ls ${name}.ready || { cat ${name}.err; plumpos ps; }`, `${name}.ready`);
  // The program runs before home has its host's answer, which a cut would lose.
  await lab.until(
    () => jobsOf(lab),
    (jobs) => jobs.every(({ state }) => state !== 'starting'),
  );
  return async () => [(await ended).status, await sh(`cat ${name}.out`), await sh(`cat ${name}.err`)];
}

test.serial('jobs wait without a slot, survive restarts of all agents, and deliver their results', async (t) => {
  await set({ lostTtlSeconds: 12 });
  const busy = await start('busy', '--on n1 --cpujob', 'ready; until [ -e go ]; do sleep 0.2; done; echo late');
  const impatient = await start('impatient', '--on n2 --lost-ttl 16s', 'ready; sleep 1000');
  const finishing = await start('finishing', '--on n1', 'ready; sleep 5; echo 42; exit 7');
  await goOffline(lab);
  const [status, , message] = await impatient();
  t.is(status, 125);
  t.regex(message, /its home has been without the network of n2 for .* \(--lost-ttl\)$/);
  await lab.until(
    () => lab.nodes('n1'),
    (all) => all.find(({ self }) => self).load < 50,
  );
  // The new agents know nothing of each other, like members that have been apart for more than an hour.
  for (const name of ['head', 'n1', 'n2']) await lab.on(name, 'sh', '-c', killAgent(name === 'head'));
  await sh.until("plumpos ps | grep -c ' lost '", '2');
  await sh('sleep 6; touch go');
  await goOnline(lab);
  const results = [await finishing(), await busy()];
  t.deepEqual(
    results.map((result) => result.slice(0, 2)),
    [
      [7, '42'],
      [0, 'late'],
    ],
  );
  for (const [, , warning] of results) t.regex(warning, /^plumpos run: warning: .* 'plumpos forget \d+' gives it up$/);
});

test.serial('a job is given up when a process or a job at home waits for its lock', async (t) => {
  await set({ lostTtlSeconds: 5 });
  const holders = [];
  for (const node of ['n1', 'n2'])
    holders.push(await start(node, `--on ${node}`, `exec 9>${node}.lock; flock 9; ready; sleep 1000`));
  // A job that has come home waits through a file server.
  const waiter = await start(
    'waiter',
    '--on n2',
    'echo $$ >pid; ready; until [ -e on ]; do sleep 0.2; done; flock n2.lock echo mine',
  );
  await sh('plumpos migrate $(cat pid) home');
  await goOffline(lab);
  t.is(await sh('flock n1.lock echo mine'), 'mine');
  t.regex(await sh('plumpos ps; touch on'), / n2 +lost /, 'nobody has waited for that lock yet');
  t.deepEqual(await waiter(), [0, 'mine', '']);
  for (const holder of holders) t.regex((await holder()).join(), /^125,.*waits for a lock that is held there$/s);
  await goOnline(lab);
});

test.serial('a home that has been frozen beyond orphan-ttl learns why its host ended the job', async (t) => {
  await set({ orphanTtlSeconds: 5 });
  const job = await start('orphan', '--on n1', 'ready; sleep 1000');
  const signalHome = (name) => lab.on('head', 'sh', '-c', signalAgent(true, name));
  await signalHome('STOP');
  t.teardown(() => signalHome('CONT'));
  await untilOn('n1', 'ls /run/plumpos/guests', '');
  await signalHome('CONT');
  t.deepEqual(await job(), [
    125,
    '',
    'plumpos run: n1 ended the job, because its home was silent for 5 s (orphan-ttl)',
  ]);
  await settled(lab);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
