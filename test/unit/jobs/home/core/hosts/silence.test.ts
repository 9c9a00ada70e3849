// Which jobs wait for a home that has lost its own network, in a simulated cluster.
import test from 'ava';
import { hasEnded } from '#runtime/jobs/job/core/job-state.ts';
import { DAY_MS, LaptopRoom } from '../../../../../helpers/jobs/move-room/laptop-room.ts';

const MINUTE_MS = 60_000;
const RETRIES = { recovery: { retries: 1 } };
const ofBatch = (hasRetry) => ({ batch: 'sweep', task: { array: 0, key: '1', hasRetry } });

/** Starts jobs on n1 that may also run elsewhere. */
async function jobsOnNode(...programs) {
  const room = new LaptopRoom();
  for (const name of ['home', 'n2']) room.member(name).place = { runnable: 9 };
  const jobs = [];
  for (const [index, program] of programs.entries())
    jobs.push(await room.run('best', { pid: 100 + index, ...program }));
  const hosts = () => room.home.jobs().flatMap((job) => (hasEnded(job) ? [] : room.hostName(job)));
  const pass = (minutes) => room.clock.passGently(minutes * MINUTE_MS);
  return { room, job: jobs[0], hosts, pass, told: () => room.deputies.told.get(jobs[0].id)?.text };
}

test('a job waits for a home that is awake and offline for a day, and its deputy says so once', async (t) => {
  const { room, job, hosts, pass } = await jobsOnNode({});
  room.goAway();
  await room.clock.passGently(DAY_MS);
  room.comeBack();
  await pass(1);
  t.deepEqual([hosts(), room.home.view(job).state], [['n1'], 'running']);
  t.deepEqual(room.deputies.warnings, [
    "this PC has lost the network of n1, and waits up to 3 d for the job; 'plumpos forget 100' gives it up",
  ]);
});

test('the same subnet behind another router is another network, also for a restarted agent', async (t) => {
  const { room, hosts, pass } = await jobsOnNode({});
  room.goAway({ subnet: '192.168.1.0/24', router: '02:00:00:00:00:99' });
  room.killAgent('home');
  await pass(10);
  t.deepEqual(hosts(), ['n1']);
});

test("a silent host is given up after lost-ttl while home's own network is up", async (t) => {
  const { room, pass, told } = await jobsOnNode({});
  room.cut('home', 'n1');
  await pass(2.5);
  t.regex(told(), /^its host n1 has been silent for 12\d s$/);
  t.deepEqual(room.deputies.warnings, []);
});

test('a host that has lost power meanwhile gets a whole lost-ttl after the return', async (t) => {
  const { room, pass, told } = await jobsOnNode({});
  room.goAway();
  room.powerOff('n1');
  await pass(10);
  room.comeBack();
  await pass(1.5);
  t.is(told(), undefined);
  await pass(1);
  t.regex(told(), /may have been switched off while its home was away$/);
});

test('--lost-ttl bounds the wait, and the message does not blame the host', async (t) => {
  const { room, pass, told } = await jobsOnNode({ lostTtlMs: 5 * MINUTE_MS });
  room.goAway();
  await pass(6);
  t.is(told(), 'its home has been without the network of n1 for 5 min (--lost-ttl)');
});

test("a forgotten job never writes again, and its user's other job on that host goes on", async (t) => {
  const { room, job, hosts, pass } = await jobsOnNode({}, {});
  room.goAway();
  await pass(10);
  await room.outcome(room.home.forget(job));
  const written = room.files.written(job.id).length;
  room.killAgent('home');
  room.comeBack();
  await pass(10);
  t.deepEqual([hosts(), room.files.written(job.id).length], [['n1'], written]);
});

test('orphan-ttl bounds the wait, and the host stays fenced until it has confirmed the end of its copy', async (t) => {
  const room = new LaptopRoom();
  room.settings = { ...room.settings, orphanTtlMs: 5 * MINUTE_MS };
  const job = await room.run('n1');
  room.goAway();
  await room.clock.passGently(20 * MINUTE_MS);
  t.regex(room.deputies.told.get(job.id).text, /for 5 min \(orphan-ttl\)$/);
  t.deepEqual([room.kernel.access.size, room.journal.size], [0, 1]);
  room.comeBack();
  await room.clock.passGently(MINUTE_MS);
  t.is(room.journal.size, 0);
});

test('a host with a copy that was given up takes a new job as soon as home has returned', async (t) => {
  const { room, pass } = await jobsOnNode({ lostTtlMs: MINUTE_MS });
  room.goAway();
  room.member('n1').suspect = true;
  await pass(2);
  room.comeBack();
  room.member('n1').suspect = false;
  t.is(room.hostName(await room.run('n1', { pid: 200 })), 'n1');
});

for (const [outcome, programs, place, expected] of [
  ['jobs with --retries start again at home', [RETRIES, RETRIES], {}, ['home', 'home']],
  ['a job with --checkpoint is resumed at home', [{ recovery: { checkpointMs: 10_000 } }], {}, ['home']],
  ['a job that its batch will retry is given up', [ofBatch(true)], {}, []],
  ['the last try at a job of a batch waits', [ofBatch(false)], {}, ['n1']],
  ['a job with --retries waits if home lacks the memory for it', [RETRIES], { freeBytes: 0 }, ['n1']],
  ['a job with --retries waits if fencing it would end another job', [RETRIES, {}], {}, ['n1', 'n1']],
] as const)
  test(`while home is offline, ${outcome}`, async (t) => {
    const { room, hosts, pass } = await jobsOnNode(...programs);
    await pass(0.5);
    room.member('home').place = place;
    room.goAway();
    await pass(5);
    t.deepEqual(hosts(), expected);
  });

test('starts that wait for an unreachable host do not keep other jobs from starting at home', async (t) => {
  const { room, pass } = await jobsOnNode({});
  room.member('n1').host.start = () => new Promise(() => {});
  for (let pid = 200; pid < 216; pid++) void room.ask('n1', { pid }).catch(() => {});
  await pass(0.1);
  room.goAway();
  const started = room.ask('home', { pid: 300 }).then(({ job }) => room.hostName(job));
  await pass(2);
  t.is(await Promise.race([started, Promise.resolve('waits')]), 'home');
});
