// Compares `plumpos batch` with Debian's GNU parallel on generated command lines.
import { isDeepStrictEqual } from 'node:util';
import test from 'ava';
import pLimit from 'p-limit';
import { openTools } from '#builder/host/open-tools.ts';
import { BatchCases } from '../helpers/tools/batch-cases.ts';
import { startFuzz } from '../helpers/common/fuzz.ts';
import { LocalBatch, type Outcome } from '../helpers/tools/local-batch.ts';

/** The full tier sets a fresh seed. */
const ROUNDS = process.env['PLUMPOS_SEED'] === undefined ? 1 : 4;
const CASES = 100;

const fuzz = startFuzz();
const generator = new BatchCases(fuzz);

/** The programs word their messages differently, and GNU parallel's status is the number of failed jobs. */
const comparable = ({ status, stdout, files }: Outcome) => ({ succeeded: status === 0, stdout, files });

const likeParallel = test.macro(async (t) => {
  const tools = await openTools('parallel', { env: process.env, notice: () => {} });
  using local = await LocalBatch.open();
  let withResults = 0;
  const differences: string[] = [];
  const cases = Array.from({ length: CASES }, () => generator.next());
  await pLimit(3).map(cases, async (each) => {
    const env = { ...each.env, PERL5LIB: tools.path('usr/share/perl5') };
    const theirs = await local.run('perl', [tools.path('usr/bin/parallel'), '--will-cite', ...each.theirs], {
      ...each,
      env,
    });
    const ours = await local.batch(each.ours, each);
    const isRefused = each.mayRefuse === true && ours.status === 78 && ours.stderr.includes('has special characters');
    if (isRefused || ours.stdout !== '' || Object.keys(ours.files).length > 0) withResults++;
    const report = `seed ${fuzz.seed}: ${JSON.stringify({ ...each, stderr: [ours.stderr, theirs.stderr] })}`;
    if (!(isRefused || isDeepStrictEqual(comparable(ours), comparable(theirs))) || 'oops' in ours.files)
      differences.push(
        `${report}\nours: ${JSON.stringify(comparable(ours))}\nGNU: ${JSON.stringify(comparable(theirs))}`,
      );
  });
  t.true(differences.length === 0, differences.join('\n\n'));
  t.true(withResults > 0.9 * CASES);
});

for (let round = 1; round <= ROUNDS; round++)
  test.serial(`generated command lines give the output and the files that GNU parallel gives (${round})`, likeParallel);
