import test from 'ava';
import type { CpuSlot } from '#runtime/jobs/home/core/home-deps.ts';
import { maskOf } from '#runtime/jobs/home/core/job-mask.ts';
import { BalancedRoom } from '../../../helpers/policy/balanced-room.ts';
import { memberEntry } from '../../../helpers/network/member-room.ts';
import { finish, live, queued, running, submit } from '../../../helpers/policy/queue-steps.ts';

/** A home and hosts with one CPU each, which already know each other's load. */
async function idleCluster(...hosts: string[]): Promise<BalancedRoom> {
  const cluster = new BalancedRoom(...hosts);
  await cluster.room.clock.passGently(5000);
  return cluster;
}

test('a burst of jobs runs one per CPU, in order of arrival, and needs no migration', async (t) => {
  const cluster = await idleCluster('n1', 'n2');
  await submit(cluster, 100, 9);
  t.deepEqual(cluster.counts(), { home: 1, n1: 1, n2: 1 });
  t.deepEqual(queued(cluster), [103, 104, 105, 106, 107, 108]);
  t.true(cluster.room.home.queued().every(({ waitsFor }) => waitsFor === 'cpu'));
  for (let pid = 100; pid < 106; pid++) {
    await finish(cluster, pid);
    t.deepEqual(running(cluster), [pid + 1, pid + 2, pid + 3]);
    t.deepEqual(cluster.counts(), { home: 1, n1: 1, n2: 1 });
  }
  t.deepEqual(
    cluster.room.events.filter((event) => event.startsWith('job.moved')),
    [],
  );
});

test('sleeping jobs hold no slot, so a pipeline that is longer than the cluster starts whole', async (t) => {
  const cluster = await idleCluster('n1');
  await submit(cluster, 100, 8);
  for (let second = 0; second < 15; second++) {
    for (const { id } of live(cluster)) cluster.sleeping.add(id);
    await cluster.room.clock.passGently(1000);
  }
  t.is(running(cluster).length, 8);
});

test('a job that waits for its files keeps its slot', async (t) => {
  const cluster = await idleCluster('n1');
  await submit(cluster, 100, 4);
  for (const { id } of live(cluster)) for (const set of [cluster.sleeping, cluster.blocked]) set.add(id);
  await cluster.room.clock.passGently(15_000);
  t.deepEqual(queued(cluster), [102, 103]);
});

test('if no job starts for a while one more is admitted, and that time doubles', async (t) => {
  const cluster = await idleCluster('n1');
  await submit(cluster, 100, 20);
  const counts: number[] = [];
  for (const seconds of [25, 10, 50, 10, 100, 20]) {
    await cluster.room.clock.passGently(seconds * 1000);
    counts.push(running(cluster).length);
  }
  t.deepEqual(counts, [2, 3, 3, 4, 4, 5]);
});

test('jobs with --now, --on or --home pass a full queue', async (t) => {
  const cluster = await idleCluster('n1');
  await submit(cluster, 100, 4);
  await submit(cluster, 200, 1, { now: true });
  for (const [index, where] of ['home', 'n1'].entries()) await cluster.room.run(where, { pid: 201 + index });
  t.true(cluster.room.clock.now() < 20_000);
  t.deepEqual(running(cluster), [100, 101, 200, 201, 202]);
});

test("a second user's first job starts at once, and free slots go to the user with the fewest jobs", async (t) => {
  const cluster = await idleCluster('n1', 'n2', 'n3');
  await submit(cluster, 100, 10);
  await submit(cluster, 200, 5, { uid: 2000 });
  t.deepEqual(running(cluster), [100, 101, 102, 103, 200]);
  const { host } = cluster.room.home.byPid(200) ?? {};
  const alone = live(cluster).find((job) => job.host !== host);
  await finish(cluster, alone?.deputy.pid ?? 0);
  t.true(running(cluster).includes(201), running(cluster).join(' '));
});

test('a job that waits for one member does not hold up the jobs behind it', async (t) => {
  const cluster = await idleCluster('n1', 'n2');
  await submit(cluster, 100, 3, { mask: maskOf([memberEntry(1).number], undefined) });
  await submit(cluster, 200, 2);
  t.deepEqual(queued(cluster), [101, 102]);
  t.deepEqual(cluster.counts(), { home: 1, n1: 1, n2: 1 });
});

test('jobs that are pinned to home wait for its CPU only', async (t) => {
  const cluster = await idleCluster('n1');
  await submit(cluster, 100, 3, { nomig: true });
  t.deepEqual(cluster.counts(), { home: 1, n1: 0 });
  await finish(cluster, 100);
  t.deepEqual(running(cluster), [101]);
});

test('a job waits for memory instead of failing while its user has a running job', async (t) => {
  const cluster = await idleCluster('n1');
  for (const name of ['home', 'n1']) cluster.freeMB.set(name, 100);
  await submit(cluster, 100, 1);
  await submit(cluster, 200, 1, { memoryBytes: 120 * 2 ** 20 });
  await cluster.room.clock.passGently(100_000);
  t.deepEqual(queued(cluster), [200]);
  cluster.freeMB.delete('n1');
  await cluster.room.clock.passGently(5000);
  t.deepEqual(cluster.counts(), { home: 1, n1: 1 });
});

/** Every two seconds the oldest small job ends. Each takes 100 of a member's 200 MB. */
async function churn(cluster: BalancedRoom, turns: number, others = 0): Promise<void> {
  const measure = () => {
    for (const [name, count] of Object.entries(cluster.counts())) cluster.freeMB.set(name, 200 - others - 100 * count);
  };
  for (let turn = 0; turn < turns; turn++) {
    measure();
    await cluster.room.clock.passGently(1100);
    const small = running(cluster).find((pid) => pid >= 300);
    if (small !== undefined) await finish(cluster, small);
  }
}

for (const name of ['home', 'n1'])
  test(`small jobs stop passing a job that has long waited for memory on ${name}`, async (t) => {
    const cluster = await idleCluster('n1');
    const only = { mask: maskOf([memberEntry(name === 'home' ? 0 : 1).number], undefined) };
    await cluster.room.run(name === 'home' ? 'n1' : 'home', { pid: 100 });
    await submit(cluster, 300, 60, { ...only, uid: 2000 });
    await churn(cluster, 2);
    await submit(cluster, 200, 1, { ...only, memoryBytes: 150 * 2 ** 20 });
    await churn(cluster, 10);
    t.true(queued(cluster).includes(200));
    await churn(cluster, 15);
    t.true(running(cluster).includes(200), running(cluster).join(' '));
    t.true(queued(cluster).length > 10);
  });

test('a member that one home holds for a large job grants no slot to the small job of another', async (t) => {
  const cluster = await idleCluster('n1');
  const only = { mask: maskOf([memberEntry(1).number], undefined) };
  await cluster.room.run('home', { pid: 100 });
  await cluster.room.run('n1', { pid: 101 });
  cluster.freeMB.set('n1', 400);
  await cluster.room.clock.passGently(60_000);
  await submit(cluster, 200, 1, { ...only, memoryBytes: 450 * 2 ** 20 });
  await cluster.room.clock.passGently(35_000);
  await finish(cluster, 101);
  await cluster.room.clock.passGently(8000);
  const slots: unknown[] = [];
  const own = { user: '1', userJobs: () => 2, memoryBytes: 2 ** 24, onWait: () => {} };
  const request = { ...own, mayBeOn: ({ self }: { self: boolean }) => self };
  void cluster
    .at('n1')
    .awaitSlot(request, new AbortController().signal)
    .then((slot) => slots.push(slot));
  await cluster.room.clock.passGently(5000);
  t.deepEqual(slots, []);
  await cluster.room.clock.passGently(20_000);
  t.like(slots, [{ member: memberEntry(1).overlay }], 'the hold ends because n1 is idle');
});

test('a member that lacks the memory even when it is idle takes small jobs again', async (t) => {
  const cluster = await idleCluster('n1');
  await cluster.room.run('home', { pid: 100 });
  cluster.sleeping.add(cluster.room.home.byPid(100)?.id ?? '');
  await submit(cluster, 300, 30);
  await churn(cluster, 2, 60);
  await submit(cluster, 200, 1, { memoryBytes: 150 * 2 ** 20 });
  await submit(cluster, 400, 10);
  await churn(cluster, 120, 60);
  t.deepEqual(queued(cluster), [200]);
});

test('a member that starts to take guests gets a queued job', async (t) => {
  const cluster = new BalancedRoom('n1');
  cluster.knobs.set('n1', { block: true });
  await cluster.room.clock.passGently(5000);
  await submit(cluster, 100, 3);
  t.deepEqual(cluster.counts(), { home: 1, n1: 0 });
  cluster.knobs.delete('n1');
  await cluster.room.clock.passGently(4000);
  t.deepEqual(cluster.counts(), { home: 1, n1: 1 });
});

test('a job that is withdrawn from the queue never starts, and its slot goes to the next', async (t) => {
  const cluster = await idleCluster('n1');
  const deputy = new AbortController();
  await submit(cluster, 100, 2);
  await submit(cluster, 102, 1, { withdrawn: deputy.signal });
  await submit(cluster, 103, 1);
  deputy.abort(new Error('the caller disconnected'));
  await finish(cluster, 101);
  t.deepEqual([running(cluster), queued(cluster)], [[100, 103], []]);
});

test('a member that grants slots and then refuses the jobs does not drain the queue', async (t) => {
  const cluster = await idleCluster('n1');
  const { host } = cluster.room.member('n1');
  for (let i = 0; i < 100; i++) host.faults.push({ on: 'reserve', what: 'is refused' });
  await submit(cluster, 100, 20);
  t.false(cluster.at('home').allows(host.overlay));
  t.true(running(cluster).length <= 3, running(cluster).join(' '));
  t.is(running(cluster).length + queued(cluster).length, 20);
});

test('a host runs two commands of plumpos sh on each CPU, once every member has one', async (t) => {
  const cluster = await idleCluster('n1', 'n2');
  await submit(cluster, 100, 3, { isShell: true });
  t.deepEqual(cluster.counts(), { home: 1, n1: 1, n2: 1 });
  await submit(cluster, 103, 9, { isShell: true });
  t.deepEqual(cluster.counts(), { home: 1, n1: 2, n2: 2 });
  for (let pid = 100; pid < 106; pid++) {
    await finish(cluster, pid);
    t.deepEqual(cluster.counts(), { home: 1, n1: 2, n2: 2 });
  }
});

test('a sleeping command of plumpos sh does not make two other jobs share a CPU', async (t) => {
  const cluster = await idleCluster('n1');
  await submit(cluster, 100, 2, { isShell: true });
  cluster.sleeping.add(live(cluster).find((job) => cluster.room.hostName(job) === 'n1')?.id ?? '');
  await cluster.room.clock.passGently(4000);
  await submit(cluster, 102, 4);
  t.deepEqual(queued(cluster), [103, 104, 105]);
});

test('a host with little free memory runs one command of plumpos sh on each CPU', async (t) => {
  const cluster = await idleCluster('n1');
  cluster.freeMB.set('n1', 200);
  await cluster.room.clock.passGently(2000);
  await submit(cluster, 100, 6, { isShell: true });
  t.deepEqual(cluster.counts(), { home: 1, n1: 1 });
});

for (const other of ['n1', 'n2'])
  test(`commands of plumpos sh leave a host to a waiting job of the home ${other}`, async (t) => {
    const cluster = await idleCluster('n1', 'n2');
    await submit(cluster, 100, 30, { isShell: true });
    let slot: CpuSlot | undefined;
    const request = { user: 'bob', userJobs: () => 2, onWait() {}, memoryBytes: 0 };
    const onN1 = cluster.at(other).awaitSlot({ ...request, mayBeOn: ({ name }) => name === 'n1' }, AbortSignal.any([]));
    void onN1.then((given) => (slot = given));
    await cluster.room.clock.passGently(100);
    // As with one job for each CPU, a home that has asked earlier may have its turn first.
    for (let turn = 0; turn < (other === 'n1' ? 1 : 2); turn++)
      await finish(cluster, live(cluster).find((job) => cluster.room.hostName(job) === 'n1')?.deputy.pid ?? 0);
    t.is(slot?.member, cluster.room.member('n1').host.overlay);
  });
