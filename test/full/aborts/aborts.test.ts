// Migrations that are aborted by a network partition, a failed restore or forged images.
import test from 'ava';
import { failAt, goOn, hasFailedAt } from '../../helpers/lab/agents.ts';
import { WORST } from '../../helpers/jobs/faulty-move/worst.ts';
import { testWorstCase, useFaultyAgents } from '../../helpers/jobs/faulty-move/worst-test.ts';
import { jobFile } from '../../helpers/jobs/job-scripts.ts';
import { migrate, onlyJob } from '../../helpers/lab/jobs-room.ts';
import { labForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const lab = labForJobs();
const asAlice = (text: string) => lab.as('head', 'alice', text);

testWorstCase(lab, WORST.sourceAndTargetPartitioned);
testWorstCase(lab, WORST.sourceIsolated);

test.serial('a job keeps its connections after a failed migration', async (t) => {
  await useFaultyAgents(lab);
  await lab.ok('copy', jobFile('kinds.py'), 'head:/home/alice/kinds.py');
  const run = 'plumpos run --home -- python3 kinds.py 1 tcp_inside udp_inside';
  const job = asAlice(`rm -f look.*; touch look.0; ${run} | tee looks`);
  const { pid = 0 } = (await onlyJob(lab, 60)) ?? {};
  await asAlice("timeout 120 sh -c 'until grep -qs looked looks; do sleep 0.1; done'");
  await failAt(lab, 'n1', [{ place: 'host.restore', action: 'fail' }]);
  t.regex((await migrate(lab, pid, 'n1')).stderr, /a test wants this to fail/);
  await asAlice('touch look.1');
  t.is((await job).stdout, 'holds 2\nlooked 0\nlooked 1\n');
});

/** Edits that a hostile host makes to the images, and the refusal of each. Alice's uid is the varint e8 07. */
const FORGERIES = [
  [String.raw`s/\xe8\x07/\x80\x00/g`, /the images are refused/],
  ['s/sleep/slurp/', /the restored job differs from the dumped one/],
] as const;

test.serial('home refuses forged images, and the job keeps running on its host', async (t) => {
  await useFaultyAgents(lab);
  const job = asAlice('plumpos run --on n1 sleep 1000');
  const { pid = 0 } = (await onlyJob(lab, 60)) ?? {};
  for (const [forgery, refusal] of FORGERIES) {
    await failAt(lab, 'head', [{ place: 'host.restore', action: 'hold' }]);
    const move = migrate(lab, pid, 'home');
    await lab.until(
      () => hasFailedAt(lab, 'head', 'host.restore'),
      (held) => held,
      60,
    );
    await lab.on('head', 'sh', '-c', `LC_ALL=C sed -i '${forgery}' /run/plumpos/guests/*/img/core-*.img`);
    await goOn(lab, 'head');
    t.regex((await move).stderr, refusal);
    t.is((await onlyJob(lab, 60))?.host, 'n1');
  }
  await asAlice(`plumpos kill ${pid}`);
  t.is((await job).status, 143);
});

test.serial('a migrating job never reads a file that replaced its own during the migration', async (t) => {
  await useFaultyAgents(lab);
  await lab.on('head', 'sh', '-c', 'umask 077; echo his! >/home/bob/like; chown bob: /home/bob/like');
  const program = 'exec 3<like; until [ -e read ]; do sleep 0.2; done; cat <&3';
  const job = asAlice(`umask 077; echo hers >like; plumpos run --home -- sh -c '${program}'`);
  const pid = (await onlyJob(lab, 60))?.pid ?? 0;
  t.is((await migrate(lab, pid, 'n1')).status, 0);
  await failAt(lab, 'head', [{ place: 'host.restore', action: 'hold' }]);
  const move = migrate(lab, pid, 'home');
  const isHeld = () => hasFailedAt(lab, 'head', 'host.restore');
  t.true(await lab.until(isHeld, (held) => held, 60));
  await asAlice('mv like kept; ln -s /home/bob/like like');
  await goOn(lab, 'head');
  const { status, stderr } = await move;
  t.is(status, 1, 'the migration is refused, because CRIU would open the new file as root');
  t.regex(stderr, /like/);
  await asAlice('touch read');
  t.is((await job).stdout, 'hers\n');
});

testNothingLeftBehind(lab, ['n1', 'n2']);
