// The balancer spreads work over equal, unequal and newly joined members.
import test from 'ava';
import type { ProveReport } from '#runtime/tools/commands/prove/report.ts';
import type { Counts } from '../../helpers/policy/loops.ts';
import { lastSeq, movesAfter } from '../../helpers/lab/lab-events.ts';
import { labForBalancing } from '../../helpers/lab/lab-fixtures.ts';
import { countsOf, endLoops, jobsOf, startLoops, describeCounts } from '../../helpers/policy/loops.ts';

const lab = labForBalancing();
const ctl = (name: string, ...args: string[]) => lab.on(name, 'plumpos', 'ctl', ...args);

test.serial('prove uses both nodes through the balancer alone, and every result is right', async (t) => {
  // If an earlier part has expelled n1's guests, n1 takes no others for a minute.
  await lab.until(
    () => lab.as('head', 'alice', 'plumpos run --now --on n1 true'),
    (ran) => ran.status === 0,
  );
  // A loop must outlast its migration.
  const argv = `plumpos prove --seconds ${lab.isNative ? 12 : 40} --per-cpu 0 --json`.split(' ');
  const { status, stdout, stderr } = await lab.exec('n2', argv);
  t.is(status, 0, `${stderr}${stdout}`);
  const report = JSON.parse(stdout) as ProveReport;
  t.log(`speed-up ${report.speedup}, ceiling ${report.ceiling}`);
  t.true(report.right);
  t.true(report.moves >= 1, stdout);
  for (const [name, members] of Object.entries({ held: 1, balanced: 2, byHand: 2 })) {
    const ran = new Set(report.runs[name]?.jobs.flatMap((job) => job.ran));
    t.is(ran.size, members, `${name}: ${[...ran].join(', ')}`);
  }
});

test.serial('six jobs spread by themselves, most to the fastest member, and a node that joins gets one', async (t) => {
  const seq = await lastSeq(lab);
  await ctl('n2', 'setspeed', '2000');
  // Half of the jobs are placed at their start, and the others have to migrate.
  const output = startLoops(lab, 6, '$([ $i -gt 3 ] && echo --now || echo --home)');
  t.teardown(() => endLoops(lab));
  const all = ['head', 'n1', 'n2'];
  const isSpread = (counts: Counts) =>
    all.reduce((sum, name) => sum + counts(name), 0) === 6 &&
    counts('n1') > 0 &&
    counts('head') < counts('n2') &&
    counts('n2') >= 3;
  // A migration between two busy members pays only when the job is several times as old as the migration takes.
  const counts = await lab.poll(() => countsOf(lab), isSpread, 400);
  await ctl('n2', 'setspeed', '1000');
  t.true(isSpread(counts), describeCounts(counts, ...all));
  t.true((await jobsOf(lab)).every(({ moves }) => moves <= 2));
  t.deepEqual([...new Set((await movesAfter(lab, seq)).map(({ fields }) => fields['why']))], ['load']);

  // The simulator's tests bound how soon a new member gets work; an emulator is too uneven for that.
  await lab.ok('add');
  await ctl('n3', 'setspeed', '1000');
  await lab.until(
    () => movesAfter(lab, seq),
    (moves) => moves.some(({ fields }) => fields['to'] === 'n3' && fields['why'] === 'load'),
  );
  await endLoops(lab);
  t.is(await output, 'whole\n'.repeat(6));
});

test.serial('/run/hpc is removed when the member leaves', async (t) => {
  const exists = async () => (await lab.exec('n1', ['test', '-e', '/run/hpc'])).status === 0;
  t.true(await exists());
  await lab.on('n1', 'plumpos', 'leave');
  t.false(await lab.poll(exists, (found) => !found));
});
