// Injects every fault at every point of a capture and of the migration that follows it. Afterwards either the original
// runs and nothing of its job is left, or it is the deputy and the job keeps the guarantees of any other.
import test from 'ava';
import { sampled } from '../../../../../helpers/common/sampled.ts';
import type { Job } from '#runtime/jobs/job/core/job.ts';
import { violations } from '../../../../../helpers/jobs/move-room/aftermath.ts';
import { type Fault, FAULTS, type Scene } from '../../../../../helpers/jobs/move-room/faults.ts';
import { MemoryProcess } from '../../../../../helpers/jobs/move-room/memory-process.ts';

const CASE = { from: 'home', to: 'n1', locks: false };

async function startProcess(): Promise<MemoryProcess> {
  const process = new MemoryProcess();
  await process.room.clock.passGently(3000);
  return process;
}

/** The injection points of a capture and migration without faults. */
async function stepsOf(): Promise<string[]> {
  const process = await startProcess();
  const before = process.room.points.length;
  await process.room.outcome(process.migrate(CASE.to));
  return process.room.points.slice(before);
}

async function play(fault: Fault, step: number): Promise<{ process: MemoryProcess; problems: string[] }> {
  const process = await startProcess();
  const { room } = process;
  let job = { id: 'none', host: '' } as Job;
  const scene = (): Scene => ({ ...CASE, room, job });
  const act = () => {
    job = room.home.jobs()[0] ?? job;
    fault.strike(scene());
  };
  room.strike = { at: room.points.length + step, act };
  process.migrate(CASE.to).catch(() => {});
  await room.clock.passGently(40_000);
  const left = await room.settled(async () => {
    const isCaptured = process.state === 'deputy';
    const mayEnd = () => (isCaptured ? fault.mayEnd?.(scene()) : /^/);
    const isDoubled = !isCaptured && room.copies().some(({ runs }) => runs);
    return [
      ...(process.state === 'frozen' ? ['the original is still frozen'] : []),
      ...(isDoubled ? ['both the original and its job run'] : []),
      ...(await violations({ ...scene(), mayEnd, status: fault.status })),
    ];
  });
  return { process, problems: [...process.violations, ...room.files.violations, ...left] };
}

for (const fault of FAULTS.filter(({ not }) => not?.(CASE) !== true))
  test(`a capture keeps its guarantees at every step: ${fault.name}`, async (t) => {
    const bad: string[] = [];
    for (const [index, step] of sampled(await stepsOf()))
      for (const problem of (await play(fault, index)).problems) bad.push(`${index} when ${step}: ${problem}`);
    t.deepEqual(bad, []);
  });

test("the death of home's agent resumes the original before the commit, and never after it", async (t) => {
  const fault = FAULTS.find(({ name }) => name === "home's agent killed") as Fault;
  const steps = await stepsOf();
  const copied = steps.indexOf('the copy has finished');
  const states = [];
  for (const step of [copied, steps.indexOf('the journal write has finished', copied)])
    states.push((await play(fault, step)).process.state);
  t.deepEqual(states, ['running', 'deputy']);
});

test('a signal that was held for the job reaches the original if the capture fails', async (t) => {
  const strike: Fault['strike'] = ({ room, job }) => {
    room.signals.send(job, 15);
    room.diskFull = true;
    room.clock.after(10_000, () => void (room.diskFull = false));
  };
  const { process, problems } = await play({ name: '', strike }, (await stepsOf()).indexOf('the copy begins'));
  t.deepEqual([process.state, process.heard, problems], ['running', [15], []]);
});
