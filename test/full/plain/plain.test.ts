// The ordinary processes of a node migrate by themselves.
import test from 'ava';
import type { ProveReport } from '#runtime/tools/commands/prove/report.ts';
import { virtualLabForJobs, testNothingLeftBehind } from '../../helpers/lab/lab-fixtures.ts';

const lab = virtualLabForJobs();

test.serial("prove --plain spreads loops from a node, where the account's processes migrate by default", async (t) => {
  const { status, stdout, stderr } = await lab.exec(
    'n1',
    'plumpos prove --plain --seconds 25 --per-cpu 0 --json'.split(' '),
  );
  t.is(status, 0, `${stderr}${stdout}`);
  const { right, runs } = JSON.parse(stdout) as ProveReport;
  const membersOf = (name: string) => [...new Set(runs[name]?.jobs.flatMap(({ ran }) => ran))].toSorted();
  t.deepEqual([right, membersOf('held'), membersOf('balanced')], [true, ['n1'], ['n1', 'n2']]);
});

testNothingLeftBehind(lab, ['n1', 'n2']);
