// `plumpos migrate` while the balancer is moving the same job.
import test from 'ava';
import { type Job, moveOf } from '#runtime/jobs/job/core/job.ts';
import { MoveRoom } from '../../../../../helpers/jobs/move-room/move-room.ts';

function member(room: MoveRoom, name: string) {
  return { member: room.member(name).host.overlay };
}

/** The balancer of the job's host asks the home to move the job. */
function offload(room: MoveRoom, job: Job, to: string) {
  const ref = { home: room.homeAddress, id: job.id, generation: job.generation };
  const { host } = room.member(room.hostName(job));
  return room.homeFor(host).giveAway(ref, { to: member(room, to).member, reservationId: 7, why: 'load' });
}

/** A job that the balancer is moving from home to n1. */
async function jobInTransit(room = new MoveRoom()) {
  const job = await room.run('home');
  const balanced = offload(room, job, 'n1');
  while (moveOf(job) === undefined) await room.clock.passGently(1);
  return { room, job, balanced };
}

function route(room: MoveRoom): string[] {
  return room.home.reports.map(({ from, to }) => `${from} to ${to}`);
}

for (const target of ['n2', 'home'])
  test(`migrate to ${target} waits for the balancer's migration and then moves the job there`, async (t) => {
    const { room, job, balanced } = await jobInTransit();
    t.like(await room.outcome(room.home.move(job, member(room, target))), { from: 'n1', to: target });
    t.like(await room.outcome(balanced), { outcome: 'moved' });
    t.deepEqual(room.copies(), [{ on: target, runs: true, state: 'running' }]);
  });

for (const target of ['n1', 'best'])
  test(`migrate to ${target} succeeds with the balancer's migration to n1 and starts no second one`, async (t) => {
    const { room, job } = await jobInTransit();
    const report = await room.outcome(room.home.move(job, target === 'best' ? target : member(room, target)));
    t.like(report, { from: 'home', to: 'n1' });
    t.deepEqual(route(room), ['home to n1']);
  });

test("migrate moves the job itself when the balancer's migration fails", async (t) => {
  const failing = new MoveRoom();
  failing.member('n1').host.faults.push({ on: 'restore', what: 'is refused' });
  const { room, job, balanced } = await jobInTransit(failing);
  t.like(await room.outcome(room.home.move(job, member(room, 'n1'))), { from: 'home', to: 'n1' });
  t.like(await room.outcome(balanced), { outcome: 'failed' });
  t.deepEqual(room.copies(), [{ on: 'n1', runs: true, state: 'running' }]);
});

test('the balancer cannot start another migration ahead of a waiting migrate', async (t) => {
  const { room, job, balanced } = await jobInTransit();
  const again = balanced.then(() => offload(room, job, 'home'));
  await room.outcome(room.home.move(job, member(room, 'n2')));
  t.like(await room.outcome(again), { outcome: 'busy' });
  t.deepEqual(route(room), ['home to n1', 'n1 to n2']);
});

test('migrate reports a job that ends while it waits', async (t) => {
  const { room, job } = await jobInTransit();
  const waiting = room.home.move(job, member(room, 'n2'));
  void room.home.deputyGone(job);
  await t.throwsAsync(room.outcome(waiting), { code: 'PLUMP_REFUSED', message: /has ended/ });
});
