// Injects every fault at every point of a migration: before, during and after each request, and at each journal write.
// The numbers that the job writes must have no gap or duplicate, and nothing may be left behind. The job may end only
// if its host fails, its home reboots or a user ends it.
import test from 'ava';
import { sampled } from '../../../../../helpers/common/sampled.ts';
import { violations } from '../../../../../helpers/jobs/move-room/aftermath.ts';
import {
  type Fault,
  FAULTS,
  type MigrationCase,
  MIGRATION_CASES,
  sceneOf,
} from '../../../../../helpers/jobs/move-room/faults.ts';

/** The injection points of a migration without faults. */
async function stepsOf(migration: MigrationCase): Promise<string[]> {
  const { room, job, to } = await sceneOf(migration);
  const before = room.points.length;
  await room.outcome(room.home.move(job, { member: room.member(to).host.overlay }));
  return room.points.slice(before);
}

/** Runs one case and returns the violated invariants. */
async function play(migration: MigrationCase, fault: Fault, step: number): Promise<string[]> {
  const scene = await sceneOf(migration);
  const { room, job, to } = scene;
  room.strike = { at: room.points.length + step, act: () => fault.strike(scene) };
  const move = room.home.move(job, { member: room.member(to).host.overlay });
  move.catch(() => {});
  // Wait until the last late message has arrived.
  await room.clock.passGently(40_000);
  const left = await room.settled(() =>
    violations({ ...scene, mayEnd: () => fault.mayEnd?.(scene), status: fault.status }),
  );
  return [...room.files.violations, ...left];
}

for (const migration of MIGRATION_CASES)
  for (const fault of FAULTS) {
    if (fault.not?.(migration) === true) continue;
    const { from, to, locks } = migration;
    test(`migration ${from} → ${to}${locks ? ' with a lock' : ''} keeps its guarantees at every step: ${fault.name}`, async (t) => {
      const steps = await stepsOf(migration);
      const bad: string[] = [];
      for (const [index, step] of sampled(steps))
        for (const problem of await play(migration, fault, index)) bad.push(`${index} when ${step}: ${problem}`);
      t.deepEqual(bad, []);
    });
  }
