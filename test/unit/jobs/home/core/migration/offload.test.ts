// How a home answers a balancer's request to migrate a job, and which member it blames for a failure.
import test from 'ava';
import type { GuestRef } from '#runtime/common/model/job/guest.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';

const RESERVATION_ID = 7;

const NO_BALANCE = {
  awaitSlot: async () => undefined,
  place: () => Promise.resolve(undefined),
  shareAt: () => undefined,
  starved: () => {},
  startEnded: () => {},
};

/** Sends the request of the host's balancer, and returns home's answer. */
function offload(room: MoveRoom, job: Job, to: string, why: 'load' | 'memory' | 'leave' = 'load') {
  const host = [...room.members.values()].find(({ host: candidate }) => candidate.overlay === job.host)?.host;
  if (host === undefined) throw new Error('the job has no host');
  const ref: GuestRef = { home: room.homeAddress, id: job.id, generation: job.generation };
  const place = { to: room.member(to).host.overlay, reservationId: RESERVATION_ID, why };
  return room.outcome(room.homeFor(host).giveAway(ref, place));
}

test('home migrates a job to the member that the balancer chose, and logs the reason', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  Object.assign(job.options, { where: 'best' });
  t.like(await offload(room, job, 'n2'), { outcome: 'moved' });
  t.deepEqual(room.copies(), [{ on: 'n2', runs: true, state: 'running' }]);
  t.true(room.events.includes('job.moved: job 4711 moved from n1 to n2 for load'), room.events.join('\n'));
  t.is(room.member('n2').host.promised.at(-1), RESERVATION_ID, 'the target receives the id of its reservation');
});

test('a lock, --on, stay and lstay each prevent an automatic migration', async (t) => {
  const room = new MoveRoom();
  const locked = await room.run('home', { nomig: true, pid: 1001 });
  const masked = await room.run('n1', { pid: 1002 });
  const free = await room.run('home', { pid: 1003 });
  t.deepEqual(await offload(room, locked, 'n2'), { outcome: 'stays', text: 'locked (--nomig, plumpos lock)' });
  t.deepEqual(await offload(room, masked, 'n2'), {
    outcome: 'stays',
    text: 'it was started for other members (--on)',
  });
  room.settings = { ...room.settings, stay: true };
  t.like(await offload(room, free, 'n1'), { outcome: 'stays' });
  t.like(await offload(room, free, 'n1', 'memory'), { outcome: 'stays' });
  room.settings = { ...room.settings, stay: false, stayHome: true };
  t.like(await offload(room, free, 'n1'), { outcome: 'stays' });
  t.is(room.home.reports.length, 0);
  t.like(await offload(room, free, 'n1', 'leave'), { outcome: 'moved' }, 'a leaving host overrides lstay');
});

test('no member is blamed for an unmovable job, and an event gives the reason', async (t) => {
  const room = new MoveRoom();
  const odd = await room.run('home', { argv: ['io_uring'], pid: 1001 });
  t.deepEqual(await offload(room, odd, 'n1'), { outcome: 'stays', text: 'cantmove: io_uring' });
  const event = 'job.stays: job 1001 stays on home, which would send it to n1: cantmove: io_uring';
  t.true(room.events.includes(event), 'the event names the reason');
});

test('the target is blamed only for the steps that fail on the target', async (t) => {
  const faults = { reserve: 'n1', restore: 'n1', quiet: 'home', dump: 'home', send: 'home' } as const;
  for (const [on, where] of Object.entries(faults)) {
    const room = new MoveRoom();
    const job = await room.run('home');
    room.member(where).host.faults.push({ on: on as keyof typeof faults, what: 'is refused' });
    const outcome = where === 'n1' ? 'failed' : 'aborted';
    t.deepEqual(await offload(room, job, 'n1'), { outcome, begun: true, text: `${on} is refused` });
    t.is(room.hostName(job), 'home');
  }
});

test('the target is not blamed if the job ends during the migration', async (t) => {
  for (const afterMs of [1, 50, 100, 200, 400]) {
    const room = new MoveRoom();
    const job = await room.run('home');
    room.clock.after(afterMs, () => void room.home.deputyGone(job));
    const { outcome, text } = await offload(room, job, 'n1');
    t.not(outcome, 'failed', `${afterMs} ms: ${text}`);
  }
});

test('a job can go to another member at once if its home avoids the first target', async (t) => {
  const home = { ...NO_BALANCE, allows: (member: string) => member !== 'fd00::2' };
  const room = new MoveRoom({ balance: { home, wrapHost: (host) => host } });
  const job = await room.run('home');
  t.deepEqual(await offload(room, job, 'n1'), { outcome: 'busy', text: 'its home avoids n1 after a recent failure' });
  t.like(await offload(room, job, 'n2'), { outcome: 'moved' });
});

test('only the host of a job may request its migration', async (t) => {
  const room = new MoveRoom();
  const job = await room.run('n1');
  const ref = { home: room.homeAddress, id: job.id, generation: job.generation };
  const place = { to: room.member('n2').host.overlay, reservationId: RESERVATION_ID, why: 'load' } as const;
  await t.throwsAsync(room.outcome(room.homeFor(room.member('n2').host).giveAway(ref, place)), {
    code: 'PLUMP_DENIED',
  });
});

test("a balancer's request does not wait for a free migration slot", async (t) => {
  const room = new MoveRoom();
  room.settings = { ...room.settings, movesPerMember: 1 };
  const [first, second] = [await room.run('home', { pid: 1001 }), await room.run('home', { pid: 1002 })];
  const both = await Promise.all([offload(room, first, 'n1'), offload(room, second, 'n2')]);
  t.like(both, [{ outcome: 'moved' }, { outcome: 'busy', text: 'too many migrations are in progress' }]);
});
