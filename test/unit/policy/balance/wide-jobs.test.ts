import test from 'ava';
import { maskOf } from '#runtime/jobs/home/core/job-mask.ts';
import { BalancedRoom } from '../../../helpers/policy/balanced-room.ts';
import { memberEntry } from '../../../helpers/network/member-room.ts';
import { finish, live, queued, running, submit } from '../../../helpers/policy/queue-steps.ts';

/** Members with these numbers of CPUs, which already know each other's load. */
async function idleCluster(cpus: Readonly<Record<string, number>>): Promise<BalancedRoom> {
  const cluster = new BalancedRoom(...Object.keys(cpus).filter((name) => name !== 'home'));
  cluster.setCpus(cpus);
  await cluster.room.clock.passGently(5000);
  return cluster;
}

const onlyOn = (name: string) => ({ mask: maskOf([memberEntry(name === 'home' ? 0 : 1).number], undefined) });

async function letAllSleep(cluster: BalancedRoom, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    for (const { id } of live(cluster)) cluster.sleeping.add(id);
    await cluster.room.clock.passGently(1000);
  }
}

/** Asks n1's own queue for slots, which are never used and therefore stay reserved for some seconds. */
function askAtN1(cluster: BalancedRoom, count: number, need: { readonly cpuPercent?: number }): string[] {
  const granted: string[] = [];
  const request = { user: '1', userJobs: () => 100, memoryBytes: 2 ** 24, onWait: () => {}, mayBeOn: () => true };
  for (let i = 0; i < count; i++)
    void cluster
      .at('n1')
      .awaitSlot(Object.setPrototypeOf({ ...request }, need) as typeof request, new AbortController().signal)
      .then((slot) => granted.push(slot?.member === memberEntry(1).overlay ? 'n1' : slot ? 'home' : 'none'));
  return granted;
}

test('jobs with --cores keep their CPUs while they sleep, and none starts without them', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 4, n2: 2 });
  await submit(cluster, 100, 5, { cores: 2 });
  await letAllSleep(cluster, 100);
  t.deepEqual(cluster.counts(), { home: 0, n1: 2, n2: 1 });
  await submit(cluster, 200, 1, { cores: 2, uid: 2000 });
  t.deepEqual(queued(cluster), [103, 104, 200]);
  await finish(cluster, 100);
  await cluster.room.clock.passGently(3000);
  t.is(running(cluster).length, 3);
});

test('jobs with --cpujob keep their CPUs while they sleep', async (t) => {
  const cluster = await idleCluster({ home: 2 });
  await submit(cluster, 100, 6, { hints: ['cpujob'] });
  await letAllSleep(cluster, 20);
  t.deepEqual(running(cluster), [100, 101]);
});

test('--cores all takes a whole member of any size, and becomes its number of CPUs', async (t) => {
  const cluster = await idleCluster({ home: 2, n1: 4 });
  await submit(cluster, 100, 3, { cores: 'all' });
  await submit(cluster, 200, 1);
  t.deepEqual(queued(cluster), [102, 200]);
  t.deepEqual(
    live(cluster).map(({ spec }) => spec.cores),
    [2, 4],
  );
});

test('narrow jobs use the CPUs that are too few for a wide job ahead of them', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 3 });
  await submit(cluster, 100, 2, { cores: 2 });
  await submit(cluster, 200, 3);
  t.deepEqual(running(cluster), [100, 200, 201]);
});

for (const [where, program] of [
  ['best', { cores: 5 }],
  ['best', { cores: 5, now: true }],
  ['home', { cores: 3 }],
  ['n2', { cores: 3 }],
] as const)
  test(`a job that fits on no allowed member fails at once: ${where} ${JSON.stringify(program)}`, async (t) => {
    const cluster = await idleCluster({ home: 2, n1: 4, n2: 2 });
    await t.throwsAsync(cluster.room.run(where, program), {
      message: new RegExp(`not enough CPUs on \\w+: --cores reserves ${program.cores}, it has 2`),
    });
  });

test('a job whose only large member takes no guests does not wait for ever', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 4 });
  cluster.knobs.set('n1', { block: true });
  cluster.room.member('n1').leaving = true;
  await cluster.room.clock.passGently(5000);
  await t.throwsAsync(cluster.room.run('best', { cores: 2 }), { message: /n1 leaves the cluster/ });
});

/** Three wide jobs wait for n1, while their user has another job at home. Returns the errors with which they fail. */
async function waitForN1(cluster: BalancedRoom): Promise<string[]> {
  const { room } = cluster;
  await room.run('home', { pid: 100, nomig: true });
  await room.run('n1', { pid: 101, uid: 2000, cores: 4 });
  const errors: string[] = [];
  for (const pid of [102, 103, 104])
    room.ask('best', { pid, cores: 2 }).catch((error: Error) => errors.push(error.message));
  await room.clock.passGently(5000);
  return errors;
}

test('wide jobs fail if their only large member dies, although their user has another job', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 4 });
  const errors = await waitForN1(cluster);
  cluster.room.powerOff('n1');
  await cluster.room.clock.passGently(60_000);
  t.is(errors.filter((message) => message.includes('not enough CPUs on home')).length, 3);
});

test('wide jobs outlast a time in which their only large member takes no guests', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 4 });
  const errors = await waitForN1(cluster);
  cluster.knobs.set('n1', { block: true });
  cluster.room.member('n1').leaving = true;
  await cluster.room.clock.passGently(2000);
  await finish(cluster, 101);
  await cluster.room.clock.passGently(120_000);
  cluster.knobs.delete('n1');
  cluster.room.member('n1').leaving = false;
  await cluster.room.clock.passGently(15_000);
  t.deepEqual([errors, running(cluster)], [[], [100, 102, 103]]);
});

test('a member that was held for a withdrawn job grants its free CPUs again', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 2 });
  await cluster.room.run('n1', { pid: 100, uid: 2000, nomig: true });
  await cluster.room.clock.passGently(2000);
  const withdrawal = new AbortController();
  await submit(cluster, 200, 1, { cores: 2, withdrawn: withdrawal.signal });
  t.deepEqual(queued(cluster), [200]);
  withdrawal.abort();
  await cluster.room.clock.passGently(2000);
  const granted = askAtN1(cluster, 2, {});
  await cluster.room.clock.passGently(500);
  t.deepEqual(granted.toSorted(), ['home', 'n1']);
});

test('a job that is expected to use several CPUs gets no reserved ones', async (t) => {
  const cluster = await idleCluster({ home: 4, n1: 4 });
  await cluster.room.run('home', { pid: 100, cores: 3 });
  await cluster.room.run('n1', { pid: 101, cores: 3 });
  const granted = askAtN1(cluster, 2, { cpuPercent: 400 });
  await cluster.room.clock.passGently(5000);
  t.deepEqual(granted, []);
  await finish(cluster, 101);
  t.deepEqual(granted, ['n1']);
});

test('a small reservation does not close a large member to a job that is expected to use all CPUs', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 8 });
  await cluster.room.run('home', { pid: 100, cores: 1 });
  await cluster.room.run('n1', { pid: 101, cores: 1 });
  await cluster.room.clock.passGently(2000);
  const granted = askAtN1(cluster, 2, { cpuPercent: 800 });
  await cluster.room.clock.passGently(2000);
  t.deepEqual(granted, ['n1']);
});

for (const where of ['home', 'n1'])
  test(`a job with --cores that is sent to ${where} waits for CPUs there, unless it has --now`, async (t) => {
    const cluster = await idleCluster({ home: 2, n1: 2, n2: 2 });
    for (const pid of [100, 101, 102]) cluster.room.ask(where, { pid, cores: 2, now: pid === 102 }).catch(() => {});
    await cluster.room.clock.passGently(900);
    t.deepEqual(queued(cluster), [101]);
    t.is(cluster.counts()[where], 2);
  });

for (const name of ['home', 'n1'])
  for (const uid of [1000, 2000])
    test(`narrow jobs of user ${uid} stop passing a wide job on ${name}`, async (t) => {
      const cluster = await idleCluster({ home: 3, n1: 3 });
      await submit(cluster, 300, 60, { ...onlyOn(name), uid });
      await submit(cluster, 200, 1, { ...onlyOn(name), uid: 1000, cores: 3 });
      await submit(cluster, 400, 60, { ...onlyOn(name), uid });
      for (let turn = 0; turn < 70 && queued(cluster).includes(200); turn++) {
        await finish(cluster, running(cluster)[0] ?? 0);
        await cluster.room.clock.passGently(1100);
      }
      t.deepEqual(running(cluster), [200]);
      t.true(queued(cluster).length > 10);
    });

test('a member that is held for a wide job gives its free CPU to no job of another home', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 2 });
  await cluster.room.run('n1', { pid: 100, uid: 2000, nomig: true });
  await cluster.room.clock.passGently(2000);
  await submit(cluster, 200, 1, { cores: 2 });
  t.deepEqual(queued(cluster), [200]);
  const granted = askAtN1(cluster, 2, {});
  await cluster.room.clock.passGently(3000);
  t.deepEqual(granted, ['home']);
  await finish(cluster, 100);
  t.deepEqual(running(cluster), [200]);
});

test('a user without a running job gets a start every 30 s while the only member is held', async (t) => {
  const cluster = await idleCluster({ home: 8 });
  await submit(cluster, 100, 1);
  await submit(cluster, 101, 1, { cores: 'all' });
  await cluster.room.clock.passGently(35_000);
  await submit(cluster, 300, 5, { uid: 2000 });
  for (let second = 0; second < 170; second++) {
    await cluster.room.clock.passGently(1000);
    for (const pid of running(cluster)) if (pid >= 300) await finish(cluster, pid);
  }
  t.deepEqual(queued(cluster), [101]);
});

test('a wide job leaves a held member whose job never ends for one that can become free', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 2, n2: 2 });
  await cluster.room.run('n1', { pid: 100, uid: 2000, nomig: true });
  await submit(cluster, 300, 120, { uid: 2000, mask: maskOf([memberEntry(2).number], undefined) });
  await submit(cluster, 200, 1, { cores: 2 });
  for (let turn = 0; turn < 40 && queued(cluster).includes(200); turn++) {
    await finish(cluster, running(cluster)[1] ?? 0);
    await cluster.room.clock.passGently(4100);
  }
  t.deepEqual(running(cluster), [100, 200]);
});

test('a wide job does not migrate to a member with fewer CPUs, unless it is evicted', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 2, n2: 1 });
  const { room } = cluster;
  const job = await room.run('best', { cores: 2 });
  const message = /not enough CPUs on (home|n2): --cores reserves 2, it has 1/;
  for (const to of ['home', 'best', { member: room.member('n2').host.overlay }] as const)
    await t.throwsAsync(room.outcome(room.home.move(job, to)), { message });
  const host = room.member('n1').host;
  const [guest] = host.guests.values();
  if (guest === undefined) return t.fail('no guest');
  const giveAway = (why: 'load' | 'leave') =>
    room.outcome(room.homeFor(host).giveAway(guest.ref, { to: memberEntry(2).overlay, why }));
  t.like(await giveAway('load'), { outcome: 'stays' });
  t.like(await giveAway('leave'), { outcome: 'moved' });
});

test('the balancer moves no job onto reserved CPUs', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 2 });
  await cluster.room.run('n1', { pid: 100, cores: 2 });
  await cluster.start('home', 6);
  await cluster.room.clock.passGently(40_000);
  t.deepEqual(cluster.counts(), { home: 6, n1: 1 });
});

for (const [cpuPercent, count, expected] of [
  [170, 2, ['home', 'n1']],
  [170, 6, ['home', 'home', 'n1', 'n1']],
  [200, 6, ['home', 'n1']],
  [3200, 6, ['home', 'n1']],
  [20, 6, ['home', 'home', 'n1', 'n1']],
] as const)
  test(`of ${count} jobs that are expected to use ${cpuPercent} %, ${expected.length} start on 2 × 2 CPUs`, async (t) => {
    const cluster = await idleCluster({ home: 2, n1: 2 });
    const granted = askAtN1(cluster, count, { cpuPercent });
    await cluster.room.clock.passGently(500);
    t.deepEqual(granted.toSorted(), [...expected]);
  });

test('an estimate that changes while jobs wait applies to them', async (t) => {
  const cluster = await idleCluster({ home: 1, n1: 4 });
  await cluster.room.run('home', { pid: 100, cores: 1 });
  await cluster.room.run('n1', { pid: 101, cores: 4 });
  const need = { cpuPercent: 100 };
  const granted = askAtN1(cluster, 6, need);
  need.cpuPercent = 200;
  await finish(cluster, 101);
  t.deepEqual(granted, ['n1', 'n1']);
});
