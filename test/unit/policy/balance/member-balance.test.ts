import test from 'ava';
import { maskOf } from '#runtime/jobs/home/core/job-mask.ts';
import { type Job, moveOf } from '#runtime/jobs/job/core/job.ts';
import { BalancedRoom } from '../../../helpers/policy/balanced-room.ts';
import { memberEntry } from '../../../helpers/network/member-room.ts';

const moves = (cluster: BalancedRoom) => cluster.room.events.filter((event) => event.startsWith('job.moved'));

test('six jobs started at home spread over the cluster, and each event gives the reason', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  await cluster.start('home', 6);
  await cluster.room.clock.passGently(60_000);
  t.deepEqual(cluster.counts(), { home: 2, n1: 2, n2: 2 });
  t.is(moves(cluster).length, 4, moves(cluster).join('\n'));
  for (const move of moves(cluster)) t.regex(move, / moved from home to n\d for load$/);
  await cluster.room.clock.passGently(120_000);
  t.is(moves(cluster).length, 4, 'no further job migrates');
});

test('jobs started with --best are placed evenly and need no migration', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  await cluster.room.clock.passGently(5000);
  await cluster.start('best', 6);
  await cluster.room.clock.passGently(30_000);
  t.deepEqual(cluster.counts(), { home: 2, n1: 2, n2: 2 });
  t.deepEqual(moves(cluster), []);
});

test('a job still starts when the balancer has received no gossip yet', async (t) => {
  const cluster = new BalancedRoom('n1');
  t.is(await cluster.at('home').place({ id: '0badcafe', options: { where: 'best' } } as Job, 0), undefined);
  await cluster.start('best', 1);
  t.is(cluster.room.copies().length, 1);
});

test('a host balances its guests by asking their home', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  const jobs = await cluster.start('n1', 4);
  for (const { options } of jobs) Object.assign(options, { where: 'home' });
  // The jobs were started for n1 only, and their host keeps its own copy of that restriction.
  for (const guest of cluster.room.member('n1').host.guests.values())
    Object.assign(guest, { spec: { ...guest.spec, traits: { hints: [], locked: false, ageMs: 0 } } });
  await cluster.room.clock.passGently(60_000);
  const counts = cluster.counts();
  t.is(counts['n1'], 2, JSON.stringify(counts));
  t.true(moves(cluster).every((move) => /from n1 to (home|n2) for load/.test(move)));
});

test('a job started for one member stays there, however crowded it is', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  await cluster.start('n1', 4);
  await cluster.room.clock.passGently(60_000);
  t.deepEqual(cluster.counts(), { home: 0, n1: 4, n2: 0 });
});

test('jobs that are restricted to their host do not hold up other jobs', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  await cluster.start('n1', 4);
  for (let pid = 1; pid <= 4; pid++) {
    const job = await cluster.room.run('n1', { pid });
    await cluster.room.outcome(cluster.room.home.steer(job, { mask: maskOf(undefined, [1]) }));
    Object.assign(job.options, { where: 'best' });
    await cluster.room.outcome(cluster.room.home.steer(job, {}));
  }
  await cluster.room.clock.passGently(90_000);
  t.deepEqual(cluster.counts(), { home: 0, n1: 4, n2: 4 });
});

test('the balancer obeys a mask that is set at the start or changed later', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  const numbers = [...cluster.room.members.values()].map(
    ({ host }, index) => [host.name, memberEntry(index).number] as const,
  );
  const not = (name: string) => maskOf(undefined, [new Map(numbers).get(name) ?? 0]);
  for (let pid = 1; pid <= 6; pid++) await cluster.room.run('home', { pid, mask: not('n1') });
  await cluster.room.clock.passGently(60_000);
  t.deepEqual(cluster.counts(), { home: 3, n1: 0, n2: 3 });
  for (const job of cluster.room.home.jobs())
    await cluster.room.outcome(cluster.room.home.steer(job, { mask: not('n2') }));
  for (const { host } of cluster.room.members.values())
    for (const { spec } of host.guests.values()) t.deepEqual(spec?.traits?.mask, not('n2'), host.name);
  await cluster.room.clock.passGently(120_000);
  t.true((cluster.counts()['n1'] ?? 0) >= 2, JSON.stringify(cluster.counts()));
});

test('a blocking member receives no jobs', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  cluster.knobs.set('n1', { block: true });
  await cluster.start('home', 6);
  await cluster.room.clock.passGently(60_000);
  t.deepEqual(cluster.counts(), { home: 3, n1: 0, n2: 3 });
});

test('stay holds the jobs on a member, and the jobs of a home', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  cluster.knobs.set('home', { stay: true });
  await cluster.start('home', 4);
  await cluster.room.clock.passGently(30_000);
  t.deepEqual(cluster.counts(), { home: 4, n1: 0, n2: 0 });
  cluster.knobs.delete('home');
  cluster.room.settings = { ...cluster.room.settings, stay: true };
  await cluster.room.clock.passGently(30_000);
  t.deepEqual(cluster.counts(), { home: 4, n1: 0, n2: 0 });
});

test('a migration that the home refuses is retried with backoff, and the target is not penalized', async (t) => {
  const cluster = new BalancedRoom('n1');
  const asked: number[] = [];
  const { homeFor } = cluster.room;
  cluster.room.homeFor = (host) => ({
    ...homeFor.call(cluster.room, host),
    giveAway: async () => {
      asked.push(cluster.room.clock.now());
      return { outcome: 'stays', text: 'its home keeps it' };
    },
  });
  await cluster.start('home', 2);
  await cluster.room.clock.passGently(60_000);
  const waits = asked.toSorted((a, b) => a - b);
  t.true(waits.length >= 2 && waits.length <= 8, `asked at ${waits.join(', ')}`);
  t.true(cluster.at('home').allows(cluster.room.member('n1').host.overlay));
});

test('a target is not penalized if the job cannot be dumped or is killed during the migration', async (t) => {
  const cluster = new BalancedRoom('n1');
  const { overlay } = cluster.room.member('n1').host;
  const [killed] = await cluster.start('home', 2);
  cluster.room.member('home').host.faults.push({ on: 'dump', what: 'is refused' });
  const moving = () => cluster.room.home.jobs().find((job) => moveOf(job) !== undefined);
  const untilMoving = async () => {
    while (moving() === undefined) await cluster.room.clock.passGently(100);
    return moving() ?? killed;
  };
  await untilMoving();
  while (moving() !== undefined) await cluster.room.clock.passGently(100);
  t.true(cluster.at('home').allows(overlay), 'the dump failed');
  const job = await untilMoving();
  if (job !== undefined) await cluster.room.outcome(cluster.room.home.deputyGone(job));
  await cluster.room.clock.passGently(2000);
  t.true(cluster.at('home').allows(overlay), 'the job was killed');
});

/** Makes every migration of these jobs end with the given outcome. */
function cannotMove(cluster: BalancedRoom, outcome: 'stays' | 'failed', pids: readonly number[]): void {
  const { homeFor } = cluster.room;
  const ids = () => cluster.room.home.jobs().flatMap(({ id, deputy }) => (pids.includes(deputy.pid) ? [id] : []));
  cluster.room.homeFor = (host) => {
    const home = homeFor.call(cluster.room, host);
    return {
      ...home,
      giveAway: async (ref, place) =>
        ids().includes(ref.id) ? { outcome, text: 'not this one' } : await home.giveAway(ref, place),
    };
  };
}

test('jobs that may not leave do not prevent an eviction under memory pressure', async (t) => {
  const cluster = new BalancedRoom('n1');
  cannotMove(cluster, 'stays', [1000, 1001, 1002, 1003]);
  await cluster.start('home', 5);
  cluster.room.settings = { ...cluster.room.settings, stay: true };
  cluster.freeMB.set('home', 10);
  await cluster.room.clock.passGently(3000);
  cluster.room.settings = { ...cluster.room.settings, stay: false };
  await cluster.room.clock.passGently(120_000);
  t.is(cluster.counts()['n1'], 1, JSON.stringify(cluster.counts()));
});

test('jobs that cannot be restored anywhere do not keep a target in backoff forever', async (t) => {
  const cluster = new BalancedRoom('n1');
  cannotMove(cluster, 'failed', [1000, 1001]);
  await cluster.start('home', 2);
  await cluster.room.clock.passGently(900_000);
  await cluster.start('home', 1);
  await cluster.room.clock.passGently(60_000);
  t.is(cluster.counts()['n1'], 1);
});

test('a target is put in backoff after the image transfers of two jobs fail', async (t) => {
  const cluster = new BalancedRoom('n1');
  const { overlay } = cluster.room.member('n1').host;
  cluster.room.member('home').host.faults.push({ on: 'send', what: 'is refused' }, { on: 'send', what: 'is refused' });
  await cluster.start('home', 3);
  while (cluster.at('home').allows(overlay) && cluster.room.clock.now() < 60_000)
    await cluster.room.clock.passGently(100);
  t.false(cluster.at('home').allows(overlay));
});

test('a job that its home would not migrate for load is evicted under memory pressure', async (t) => {
  const cluster = new BalancedRoom('n1');
  cluster.room.settings = { ...cluster.room.settings, stay: true };
  await cluster.start('home', 2);
  await cluster.room.clock.passGently(60_000);
  t.deepEqual(moves(cluster), []);
  cluster.room.settings = { ...cluster.room.settings, stay: false };
  cluster.freeMB.set('home', 10);
  await cluster.room.clock.passGently(4000);
  t.regex(`${moves(cluster)[0]}`, / moved from home to n1 for memory$/);
});

test('a member that is out of memory evicts a guest, and the event gives the reason', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  const [job] = await cluster.start('n1', 1);
  Object.assign(job?.options ?? {}, { where: 'best' });
  for (const guest of cluster.room.member('n1').host.guests.values())
    Object.assign(guest, { spec: { ...guest.spec, traits: { hints: [], locked: false, ageMs: 0 } } });
  cluster.freeMB.set('n1', 10);
  await cluster.room.clock.passGently(20_000);
  t.is(cluster.counts()['n1'], 0);
  t.regex(moves(cluster).join('\n'), / moved from n1 to (home|n2) for memory$/);
});

test('a leaving member sends its guests away and receives no new ones', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  await cluster.start('home', 6);
  await cluster.room.clock.passGently(60_000);
  cluster.at('n1').close();
  await cluster.room.outcome(cluster.room.leave('n1'));
  await cluster.room.clock.passGently(30_000);
  t.deepEqual(cluster.counts(), { home: 3, n1: 0, n2: 3 });
});

test('a member receives no jobs during a slow expel and for a minute after it, and then gets its share', async (t) => {
  const cluster = new BalancedRoom('n1');
  await cluster.start('home', 4);
  await cluster.room.clock.passGently(30_000);
  t.deepEqual(cluster.counts(), { home: 2, n1: 2 });
  await cluster.at('n1').keepClear(async () => {
    await cluster.room.outcome(cluster.room.expel('n1'));
    await cluster.room.clock.passGently(90_000);
  });
  await cluster.room.clock.passGently(45_000);
  t.deepEqual(cluster.counts(), { home: 4, n1: 0 });
  await cluster.room.clock.passGently(90_000);
  t.deepEqual(cluster.counts(), { home: 2, n1: 2 });
});

test('a blocking home takes its own jobs back when it is less loaded', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  cluster.knobs.set('home', { block: true });
  cluster.knobs.set('n2', { block: true });
  const jobs = await cluster.start('n1', 4);
  for (const { options } of jobs) Object.assign(options, { where: 'home' });
  for (const guest of cluster.room.member('n1').host.guests.values())
    Object.assign(guest, { spec: { ...guest.spec, traits: { hints: [], locked: false, ageMs: 0 } } });
  await cluster.room.clock.passGently(60_000);
  t.deepEqual(cluster.counts(), { home: 2, n1: 2, n2: 0 });
});

test('a quiet member receives no jobs until noquiet', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  cluster.quiet.add('n2');
  await cluster.start('home', 6);
  await cluster.room.clock.passGently(30_000);
  t.deepEqual(cluster.counts(), { home: 3, n1: 3, n2: 0 });
  cluster.quiet.delete('n2');
  await cluster.room.clock.passGently(60_000);
  t.deepEqual(cluster.counts(), { home: 2, n1: 2, n2: 2 });
});

test('jobs that starve on a host that claims to be idle return home, and the host is put in backoff', async (t) => {
  const cluster = new BalancedRoom('n1', 'n2');
  cluster.room.member('n1').host.starves = true;
  await cluster.start('home', 4);
  const starved = () => cluster.room.events.filter((event) => event.startsWith('job.starved'));
  await cluster.room.clock.passGently(60_000);
  t.regex(`${starved()[0]}`, /^job\.starved: n1 reports free CPU time, but job \d+ is starving there$/);
  t.deepEqual(cluster.counts(), { home: 2, n1: 0, n2: 2 });
  const before = starved().length;
  await cluster.room.clock.passGently(600_000);
  t.true(starved().length - before <= 4, `retries become rarer: ${starved().length}`);
});

test('a briefly stalled host loses one job, and a host that stays stalled loses all', async (t) => {
  const takenBack = async (recovers: boolean) => {
    const cluster = new BalancedRoom('n1');
    const { host } = cluster.room.member('n1');
    await cluster.start('home', 8);
    await cluster.room.clock.passGently(120_000);
    t.is(cluster.counts()['n1'], 4);
    // A stalled host looks idle, and would otherwise receive more jobs.
    cluster.knobs.set('n1', { block: true });
    host.starves = true;
    for (let s = 0; s < 60 && cluster.counts()['n1'] === 4; s++) await cluster.room.clock.passGently(1000);
    host.starves = !recovers;
    await cluster.room.clock.passGently(35_000);
    return cluster.room.events.filter((event) => event.startsWith('job.starved')).length;
  };
  t.is(await takenBack(true), 1);
  t.is(await takenBack(false), 4);
});

test('under stay a starving job is reported but not migrated', async (t) => {
  const cluster = new BalancedRoom('n1');
  cluster.room.settings = { ...cluster.room.settings, stay: true };
  cluster.room.member('n1').host.starves = true;
  await cluster.start('n1', 2);
  await cluster.room.clock.passGently(60_000);
  t.true(cluster.room.events.some((event) => event.startsWith('job.starved')));
  t.deepEqual(cluster.counts(), { home: 0, n1: 2 });
});

for (const on of ['reserve', 'start'] as const)
  test(`a member that grants capacity and then refuses to ${on} the job is put in backoff`, async (t) => {
    const cluster = new BalancedRoom('n1');
    await cluster.room.clock.passGently(5000);
    const { host } = cluster.room.member('n1');
    await cluster.start('best', 1);
    // The home retries once, because the grant may have expired.
    for (let i = 0; i < 2; i++) host.faults.push({ on, what: 'is refused' });
    t.true(cluster.at('home').allows(host.overlay));
    await cluster.start('best', 1);
    t.deepEqual(host.faults, []);
    t.false(cluster.at('home').allows(host.overlay));
    await cluster.room.clock.passGently(20_000);
    t.true(cluster.at('home').allows(host.overlay));
  });

test('a job that does not wait for a CPU is not reported as starved', async (t) => {
  const cluster = new BalancedRoom('n1');
  await cluster.start('n1', 1);
  await cluster.room.clock.passGently(120_000);
  t.deepEqual(cluster.counts(), { home: 0, n1: 1 });
  t.deepEqual(
    cluster.room.events.filter((event) => event.startsWith('job.starved')),
    [],
  );
});
