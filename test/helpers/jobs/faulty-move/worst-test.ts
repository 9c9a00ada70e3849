// Turns one of the worst fault cases into a test in a lab.
import test from 'ava';
import type { LabUnderTest } from '../../lab/lab.ts';
import { agentsThatFail } from './blows.ts';
import { playTogether } from './play.ts';
import { judge } from './verdict.ts';
import type { WorstCase } from './worst.ts';

const installed = new WeakMap<LabUnderTest, Promise<void>>();

/** Replaces the lab's agents by ones with fault points, once per lab. */
export function useFaultyAgents(lab: LabUnderTest): Promise<void> {
  const done = installed.get(lab) ?? agentsThatFail(lab);
  installed.set(lab, done);
  return done;
}

export function testWorstCase(lab: LabUnderTest, { title, ...disaster }: WorstCase): void {
  test.serial(`no job is doubled, or lost without its host, when ${title}`, async (t) => {
    await useFaultyAgents(lab);
    const outcomes = await playTogether(lab, disaster);
    const problems = outcomes.flatMap((outcome, index) =>
      judge(disaster.moments[index] ?? { fate: 'whole' }, outcome).map(
        ({ kind, text }) => `job ${index}: ${kind}: ${text}`,
      ),
    );
    t.deepEqual(problems, []);
  });
}
