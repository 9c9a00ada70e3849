// With `plumpos auto on`, CPU-bound processes spread by themselves, however a shell has started them.
import test from 'ava';
import { virtualLabForBalancing } from '../../helpers/lab/lab-fixtures.ts';
import { countsOf, endLoops, jobsOf } from '../../helpers/policy/loops.ts';

const lab = virtualLabForBalancing();

const EACH = 'for i in 1 2 3 4; do';
const STARTS = {
  'in a plain shell': `${EACH} awk -f loop.awk >out.$i & done; wait; cat out.*`,
  'under timeout with files of their own': `${EACH} timeout 900 awk -f loop.awk >out.$i & done; wait; cat out.*`,
  'by xargs with one shared file': 'yes loop.awk | head -n 4 | xargs -P4 -n1 awk -f >out.all; cat out.all',
};

for (const [how, command] of Object.entries(STARTS))
  test.serial(`four awk loops that were started ${how} spread, and give their results`, async (t) => {
    await lab.as('head', 'alice', 'rm -f go out.*; plumpos auto on');
    t.teardown(() => lab.as('head', 'alice', 'plumpos auto off'));
    const ended = lab.as('head', 'alice', command);
    const counts = await lab.poll(
      () => countsOf(lab),
      (on) => on('n1') > 0 && on('n2') > 0,
    );
    await endLoops(lab);
    t.true(counts('n1') > 0 && counts('n2') > 0, 'both nodes run a loop');
    t.is((await ended).stdout, 'whole\n'.repeat(4));
    await lab.until(
      () => jobsOf(lab),
      (jobs) => jobs.length === 0,
    );
  });
