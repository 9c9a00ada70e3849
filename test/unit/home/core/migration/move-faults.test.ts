// Injects every fault at every point of a migration: before, during and after each request, and at each journal write.
// The numbers that the job writes must have no gap or duplicate, and nothing may be left behind. The job may end only
// if its host fails, its home reboots or a user ends it.
import test from 'ava';
import { wrongWith } from '../../../../helpers/move-room/aftermath.ts';
import { type Fault, FAULTS, type Journey, JOURNEYS, sceneOf } from '../../../../helpers/move-room/faults.ts';

/** The injection points of a migration without faults. */
async function stepsOf(journey: Journey): Promise<string[]> {
  const { room, job, to } = await sceneOf(journey);
  const before = room.points.length;
  await room.outcome(room.home.move(job, { member: room.member(to).host.overlay }));
  return room.points.slice(before);
}

/** Runs one case and returns the violated invariants. */
async function play(journey: Journey, fault: Fault, step: number): Promise<string[]> {
  const scene = await sceneOf(journey);
  const { room, job, to } = scene;
  room.strike = { at: room.points.length + step, act: () => fault.strike(scene) };
  const move = room.home.move(job, { member: room.member(to).host.overlay });
  move.catch(() => {});
  // Wait until the last late message has arrived.
  await room.clock.passGently(40_000);
  const left = await room.settled(() =>
    wrongWith({ ...scene, mayEnd: () => fault.mayEnd?.(scene), status: fault.status }),
  );
  return [...room.files.wrong, ...left];
}

for (const journey of JOURNEYS)
  for (const fault of FAULTS) {
    if (fault.not?.(journey) === true) continue;
    const { from, to, locks } = journey;
    test(`migration ${from} → ${to}${locks ? ' with a lock' : ''} keeps its guarantees at every step: ${fault.name}`, async (t) => {
      const steps = await stepsOf(journey);
      const bad: string[] = [];
      for (const [index, step] of steps.entries())
        for (const problem of await play(journey, fault, index)) bad.push(`${index} when ${step}: ${problem}`);
      t.deepEqual(bad, []);
    });
  }
