// Jobs use every core of the cluster before a second thread. Each member has one core with two threads.
import test from 'ava';
import { equallyFast, JUMBO_FRAMES } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest } from '../../helpers/lab/lab.ts';
import { jobsOf, Loops } from '../../helpers/policy/loops.ts';

const MEMBERS = ['head', 'n1'];
const lab = new LabUnderTest();
const nodes = () => lab.nodes('head');

test.before(async () => {
  // QEMU cannot emulate threads for an AMD model such as qemu64.
  await lab.up('1', '--head', '--cpu', 'Nehalem,+rdrand', '--cpus', '2', '--threads', '2', ...JUMBO_FRAMES);
  await lab.settle('head', ['head alive', 'n1 alive']);
  await equallyFast(lab, MEMBERS);
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('members announce their physical cores', async (t) => {
  const known = await lab.until(nodes, (all) => all.every(({ cores }) => cores !== undefined));
  t.deepEqual(
    known.map(({ cores, cpus }) => `${cores}/${cpus}`),
    ['1/2', '1/2'],
  );
  t.regex(await lab.on('head', 'plumpos', 'nodes'), / CORES [^]* n1 .* 1\/2 /);
});

test.serial('two queued jobs start on different cores', async (t) => {
  await lab.until(nodes, (all) => all.every(({ self, load, blocked }) => self || (load === 0 && !blocked)));
  const run = `plumpos run --detach -- awk 'BEGIN { for (;;) n++ }' </dev/null`;
  t.like(await lab.as('head', 'alice', `${run} && ${run}`), { status: 0 });
  const jobs = await lab.until(
    () => jobsOf(lab),
    (all) => all.length === 2 && all.every(({ state }) => state === 'running'),
  );
  await lab.as('head', 'alice', `plumpos kill -9 ${jobs.map(({ pid }) => pid).join(' ')}`);
  await lab.until(
    () => jobsOf(lab),
    (all) => all.length === 0,
  );
  t.deepEqual(jobs.map(({ host, moves }) => `${host} ${moves}`).toSorted(), ['head 0', 'n1 0']);
});

test.serial('one of two jobs that share a core at home migrates to a free core', async (t) => {
  await using loops = await Loops.start(lab, 2);
  await t.notThrowsAsync(loops.untilSettled({ head: 1, n1: 1 }));
});
