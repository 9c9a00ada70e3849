// An idle cluster gossips less often, and still knows where a job can run.
import test from 'ava';
import { FIELD } from '#runtime/common/model/member/load-message.ts';
import { BalanceRoom, jobFacts } from '../../../../helpers/policy/balance-room.ts';

const MEMBERS = 50;

function restingRoom(): BalanceRoom {
  const room = new BalanceRoom(MEMBERS, { restPeriods: 6 });
  room.clock.pass(120_000);
  return room;
}

function messagesIn(room: BalanceRoom, ms: number): number {
  for (const { sent } of room.members) sent.length = 0;
  room.clock.pass(ms);
  return room.members.reduce((sum, { sent }) => sum + sent.length, 0);
}

test('idle members gossip once in six periods, and each still knows nearly all others', (t) => {
  const room = restingRoom();
  t.true(messagesIn(room, 60_000) <= 2 * MEMBERS * 11);
  const known = room.members.filter((_, handle) => room.at(0).balancer.entryOf(handle) !== undefined);
  t.true(known.length >= 0.9 * MEMBERS, `${known.length}`);
});

test('one job wakes the cluster, and its load reaches the others', (t) => {
  const room = restingRoom();
  room.at(0).jobs.push(jobFacts(1));
  room.clock.pass(15_000);
  const informed = room.members.filter(({ balancer }) => balancer.entryOf(0)?.[FIELD.work] === 100);
  t.true(informed.length >= 0.9 * MEMBERS, `${informed.length}`);
  t.true(messagesIn(room, 10_000) >= MEMBERS * 10);
});
