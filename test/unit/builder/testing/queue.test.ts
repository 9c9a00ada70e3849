// Tests when the queue of a test run starts its stages, on a virtual clock with two CPUs.
import test from 'ava';
import { type QueueDeps, runQueue } from '#builder/testing/queue.ts';
import { sleep } from '#runtime/common/base/clock.ts';
import { VirtualClock } from '../../../helpers/common/virtual-clock.ts';

/** A stage is named by a letter and its cost in seconds. One with a capital letter runs alone. */
async function play(names: string, { slowness = 1, ...changes }: Partial<QueueDeps> & { slowness?: number } = {}) {
  const clock = new VirtualClock();
  const stages = names.split(' ').map((name) => ({ name, suites: [], command: '', sharesCpus: /^[a-z]/.test(name) }));
  const costOf = ({ name }: { name: string }) => Number(name.slice(1));
  const starts: number[] = [];
  const run: QueueDeps['run'] = async (stage, stop) => {
    starts.push(clock.now() / 1000);
    await sleep(clock, 1000 * slowness * costOf(stage), stop);
    if (stage.name.startsWith('x')) throw new Error('broken');
  };
  const deps = { clock, cpus: 2, idleCpus: () => 0, costOf, deadline: Infinity, run, ...changes };
  const ending = runQueue(stages, deps)
    .then((leftOut) => leftOut.map(({ name }) => name).join(' '), String)
    .then((result) => ({ starts, result, end: clock.now() / 1000 }));
  await clock.passGently(3_600_000);
  return await ending;
}

test('busy stages run one for each CPU, and one that must run alone waits for them', async (t) => {
  t.deepEqual(await play('a60 b20 c20 D10 e10'), { starts: [0, 0, 20, 60, 70], result: '', end: 80 });
});

test('further stages start while CPUs are idle, up to two for each', async (t) => {
  t.like(await play('a50 b90 c90 d90 e10', { idleCpus: () => 1 }), { starts: [0, 0, 3, 6, 53] });
});

test('a stage that would end after the deadline is left out, and a shorter one still runs', async (t) => {
  t.deepEqual(await play('A60 B60 C30', { deadline: 100_000 }), { starts: [0, 60], result: 'B60', end: 90 });
});

test('a slow machine leaves out a stage that would fit by its cost', async (t) => {
  t.like(await play('A600 B300', { deadline: 1_600_000, slowness: 2 }), { result: 'B300' });
});

test('a stage that throws stops the running ones, and no other starts', async (t) => {
  t.deepEqual(await play('a60 x10 c10'), { starts: [0, 0], result: 'Error: broken', end: 10 });
});
