// An adaptive member yields to its owner. This needs a keyboard and the shipped kernel's CPU controller.
import test from 'ava';
import type { ControlResult } from '#runtime/common/model/member/member-control.ts';
import { POOL_DEFAULTS } from '#runtime/common/model/member/roles.ts';
import { script } from '../../helpers/jobs/job-scripts.ts';
import { lastSeq, movesAfter } from '../../helpers/lab/lab-events.ts';
import { testNothingLeftBehind, virtualLabForBalancing } from '../../helpers/lab/lab-fixtures.ts';
import { HOLD_SECONDS, Loops } from '../../helpers/policy/loops.ts';
import { roleSteps } from '../../helpers/policy/role-steps.ts';

/** Prints whether the only job on a node is frozen, and its CPU weight. */
const CGROUP_STATE = 'cd /sys/fs/cgroup/plumpos-jobs/*/ && echo $(cat cgroup.freeze cpu.weight)';

const lab = virtualLabForBalancing();
const { set, untilN2HasOne } = roleSteps(lab);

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

test.serial('an adaptive member takes guests only in its hours, and a key drives them off', async (t) => {
  const otherDay = new Date(Date.now() + 3 * 86_400_000).toUTCString().slice(0, 3);
  await set('n2', { role: 'adaptive', hours: otherDay, idleSeconds: 5 });
  await using loops = await Loops.start(lab, 4);
  await loops.untilSettled({ head: 2, n1: 2, n2: 0 });
  t.deepEqual(await loops.migrationsWithin(5 + HOLD_SECONDS), []);
  await set('n2', { hours: 'any' });
  await untilN2HasOne();
  await set('head', { stay: true });
  t.teardown(() => set('head', { stay: false }));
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

test.serial('a guest that cannot move keeps to the CPU limit, and never stays frozen', async (t) => {
  await set('n2', { role: 'adaptive', idleSeconds: 8, cpuLimit: 30 });
  await untilOpen('n2');
  const run = "plumpos run --on n2 --nomig --detach -- awk 'BEGIN { for (;;) n++ }' </dev/null";
  const { status, stdout: pid } = await lab.as('head', 'alice', run);
  t.is(status, 0);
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
  // The signal is refused until n2's agent is back.
  await lab.until(
    () => lab.as('head', 'alice', `plumpos kill -9 ${pid}`),
    (killed) => killed.status === 0,
  );
});

testNothingLeftBehind(lab, ['n1', 'n2']);

// The next part may use this lab.
test.after(() => set('n2', { role: 'single', ...POOL_DEFAULTS }));
