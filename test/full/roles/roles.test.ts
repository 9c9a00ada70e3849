// The roles and the limits for guests steer the balancer of a real cluster. In each test, the load alone would make it
// act differently: the head has four CPU-bound jobs, and all three members have one CPU of the same speed.
import test from 'ava';
import { equallyFast, JUMBO_FRAMES } from '../../helpers/lab/jobs-room.ts';
import { LabUnderTest, nativeOr } from '../../helpers/lab/lab.ts';
import { HOLD_SECONDS, Loops } from '../../helpers/policy/loops.ts';
import { roleSteps } from '../../helpers/policy/role-steps.ts';

const lab = new LabUnderTest();
const { set, untilN2HasOne } = roleSteps(lab);
let loops: Loops;

test.before(async () => {
  await lab.up('2', '--head', ...nativeOr(), '--append', 'plumpos.role=server', ...JUMBO_FRAMES);
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
  await equallyFast(lab, ['head', 'n1', 'n2']);
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('the jobs of a server run only on servers, such as a node that booted as one', async (t) => {
  await set('n2', { role: 'single' });
  await lab.on('head', 'plumpos', 'ctl', 'role', 'server');
  t.regex(
    await lab.on('head', 'plumpos', 'nodes'),
    / n1 .* server +\S+\n.* n2 .* single +\S+\n.* head .* server +\S+$/,
  );
  loops = await Loops.start(lab, 4);
  await loops.untilSettled({ head: 2, n1: 2, n2: 0 });
  t.deepEqual(await loops.migrationsWithin(HOLD_SECONDS), []);
  t.regex((await lab.as('head', 'alice', 'plumpos ps --why')).stdout, /cantmove: n2 is not a server/);
});

test.serial('the jobs of a single member go to any member, unless that one blocks', async (t) => {
  await set('n2', { block: true });
  await lab.until(
    () => lab.nodes('head'),
    (nodes) => nodes.some(({ name, blocked }) => name === 'n2' && blocked),
  );
  await set('head', { role: 'single' });
  t.deepEqual(await loops.migrationsWithin(HOLD_SECONDS), [], 'block overrides the role');
  await set('n2', { block: false });
  await untilN2HasOne();
});

test.serial('off brings the jobs home and keeps them there', async (t) => {
  await set('head', { role: 'off' });
  await loops.untilSettled({ head: 4 });
  t.deepEqual(await loops.migrationsWithin(HOLD_SECONDS), []);
  const refused = await lab.as('head', 'alice', 'plumpos run --on n1 true');
  t.regex(refused.stderr, /n1 gets no jobs from this home, whose role is off/);
});

test.serial('a half-duplex member sends jobs away and takes none', async (t) => {
  await set('n2', { role: 'half-duplex' });
  await set('head', { role: 'half-duplex' });
  await loops.untilSettled({ head: 2, n1: 2, n2: 0 });
  t.deepEqual(await loops.migrationsWithin(HOLD_SECONDS), []);
});

test.serial('a member takes no guest beyond its load limit', async (t) => {
  await set('n1', { role: 'off' });
  await loops.untilSettled({ n1: 0 });
  await set('head', { role: 'off' });
  await loops.untilSettled({ head: 4 });
  // At the speed of 1000, one loop is a load of 1000.
  await set('n2', { role: 'single', loadLimit: 800 });
  await set('head', { role: 'single', stay: false });
  await loops.untilSettled({ head: 3, n2: 1 });
  t.deepEqual(await loops.migrationsWithin(HOLD_SECONDS), []);
  await loops[Symbol.asyncDispose]();
});
