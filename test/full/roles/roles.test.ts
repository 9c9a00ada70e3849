// The roles and the limits for guests steer the balancer of a real cluster. In each test, the load alone would make it
// act differently: the head has four CPU-bound jobs, and all three members have one CPU of the same speed.
import test from 'ava';
import type { ControlResult, SettingsChange } from '#runtime/model/member-control.ts';
import { script } from '../../helpers/job-scripts.ts';
import { equallyFast, JUMBO_FRAMES } from '../../helpers/jobs-room.ts';
import { lastSeq, movesAfter } from '../../helpers/lab-events.ts';
import { LabUnderTest } from '../../helpers/lab.ts';
import { jobsOf, Loops } from '../../helpers/loops.ts';

/** Without a role that forbids it, the balancer starts a migration well within this time. */
const HOLD_SECONDS = 10;
/** Prints whether the only job on a node is frozen, and its CPU weight. */
const CGROUP_STATE = 'cd /sys/fs/cgroup/plumpos-jobs/*/ && echo $(cat cgroup.freeze cpu.weight)';

const lab = new LabUnderTest();
let loops: Loops;

/** Does what `plumpos ctl --on` does, without starting Node.js beside the busy loops. */
async function set(name: string, change: SettingsChange): Promise<void> {
  const [result] = (await lab.answer('head', '/v1/members/ctl', {
    body: { on: [name], set: change },
  })) as ControlResult[];
  if (result?.error !== undefined) throw new Error(result.error);
}

async function untilOpen(name: string): Promise<void> {
  const show = async () => ((await lab.answer('head', `/v1/members/ctl?on=${name}`)) as ControlResult[])[0]?.settings;
  await lab.until(show, (settings) => settings !== undefined && settings.unfit === undefined);
}

const onN2 = (text: string) => lab.on('n2', 'sh', '-c', text);
const untilCgroup = (state: string) =>
  lab.until(
    () => onN2(CGROUP_STATE),
    (now) => now === state,
    60,
  );
const untilN2HasOne = () =>
  lab.until(
    () => jobsOf(lab),
    (jobs) => jobs.some(({ host }) => host === 'n2') && jobs.every(({ state }) => state === 'running'),
  );

test.before(async () => {
  await lab.up('2', '--head', '--append', 'plumpos.role=server', ...JUMBO_FRAMES);
  await lab.settle('head', ['head alive', 'n1 alive', 'n2 alive']);
  await equallyFast(lab, ['head', 'n1', 'n2']);
});
test.after.always(() => lab[Symbol.asyncDispose]());

test.serial('the jobs of a server run only on servers, such as a node that booted as one', async (t) => {
  await set('n2', { role: 'single' });
  await lab.on('head', 'plumpos', 'ctl', 'role', 'server');
  t.regex(await lab.on('head', 'plumpos', 'nodes'), / n1 .* server\n.* n2 .* single\n.* head .* server$/);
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

test.serial('an adaptive member takes guests only in its hours, and a key drives them off', async (t) => {
  const otherDay = new Date(Date.now() + 3 * 86_400_000).toUTCString().slice(0, 3);
  await set('n2', { role: 'adaptive', hours: otherDay, idleSeconds: 5 });
  t.deepEqual(await loops.migrationsWithin(5 + HOLD_SECONDS), []);
  await set('n2', { hours: 'any' });
  await untilN2HasOne();
  await set('head', { stay: true });
  await untilN2HasOne();
  const seq = await lastSeq(lab);
  t.log(`frozen ${await onN2(script('press-key.sh'))} ms after the key`);
  await loops.untilSettled({ n2: 0 });
  // A job runs on its target before the event of that migration is published.
  await lab.until(
    () => movesAfter(lab, seq),
    (moves) => moves.some(({ fields }) => fields['from'] === 'n2'),
  );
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

test.serial('a guest that cannot move keeps to the CPU limit, and never stays frozen', async (t) => {
  await set('n2', { role: 'adaptive', idleSeconds: 8, loadLimit: 0, cpuLimit: 30 });
  await untilOpen('n2');
  const run = "plumpos run --on n2 --nomig --detach -- awk 'BEGIN { for (;;) n++ }' </dev/null";
  t.is((await lab.as('head', 'alice', run)).status, 0);
  await untilN2HasOne();
  const sample = 'echo $(cut -d " " -f 1 /proc/uptime) $(head -n 1 /sys/fs/cgroup/plumpos-jobs/*/cpu.stat)';
  const share = `{ ${sample}; sleep 4; ${sample}; } | awk '{ t = $1 - t; u = $3 - u } END { print u / t / 10000 }'`;
  const percent = Number(await onN2(share));
  t.true(percent > 5 && percent < 36, `the guest used ${percent} % of the CPU`);

  t.log(`frozen ${await onN2(script('press-key.sh'))} ms after the key`);
  await untilCgroup('0 1');
  await untilCgroup('0 100');

  // A home that does not answer keeps the guest frozen, until the agent of its host is killed.
  const signalHome = (signal: string) =>
    lab.on('head', 'systemctl', 'kill', '--kill-whom=main', '-s', signal, 'plumpos');
  await signalHome('STOP');
  await onN2(script('press-key.sh'));
  t.is(await onN2(`${CGROUP_STATE} && kill -9 $(cat /run/plumpos/agent.pid)`), '1 100');
  await untilCgroup('0 100');
  await signalHome('CONT');
});
