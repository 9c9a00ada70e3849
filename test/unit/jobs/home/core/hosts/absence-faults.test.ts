// Takes home away for a day at every point of a start, a migration and a checkpoint. The job must run on exactly once.
import test from 'ava';
import { sampled } from '../../../../../helpers/common/sampled.ts';
import { violations } from '../../../../../helpers/jobs/move-room/aftermath.ts';
import { LaptopRoom } from '../../../../../helpers/jobs/move-room/laptop-room.ts';

const moveTo = (name) => (room, job) => room.home.move(job, { member: room.member(name).host.overlay });
const ACTIONS = {
  'a start': [undefined, (room) => room.ask('best')],
  'a migration from home': ['home', moveTo('n1')],
  'a migration between nodes': ['n1', moveTo('n2')],
  'a migration to home': ['n1', moveTo('home')],
  'a checkpoint': ['n1', (room, job) => room.home.checkpoints.take(job, { stops: false })],
};

async function sceneOn(host) {
  const room = new LaptopRoom({ locks: true });
  room.member('home').place = { runnable: 9 };
  const job = host && (await room.run(host));
  await room.clock.passGently(3000);
  return { room, job, first: room.points.length };
}

async function play(host, act, step) {
  const { room, job, first } = await sceneOn(host);
  room.strike = { at: first + step, act: () => room.goAway() };
  const done = act(room, job).catch(() => {});
  await room.passADayAway();
  const answer = await room.outcome(done);
  const left = await room.settled(() => violations({ room, job: job ?? answer.job, locks: true, mayEnd: () => {} }));
  return [...room.files.violations, ...left];
}

for (const [what, [host, act]] of Object.entries(ACTIONS))
  test(`a job survives if its home leaves for a day at any step of ${what}`, async (t) => {
    const { room, job, first } = await sceneOn(host);
    await room.outcome(act(room, job));
    const bad = [];
    for (const [index, step] of sampled(room.points.slice(first)))
      for (const problem of await play(host, act, index)) bad.push(`${index} when ${step}: ${problem}`);
    t.deepEqual(bad, []);
  });
