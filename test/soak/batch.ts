// `plumpos soak batch`: checks that the jobs of a long batch run at most once while faults hit their lanes.
import { EXIT } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { leftOver } from '../helpers/lab/left-over.ts';
import { batchUnderFaults } from './batch/batch-under-faults.ts';
import { openSoakLab } from './common/soak-lab.ts';
import { progressLog, runSoak } from './common/soak-program.ts';

const NODES = ['n1', 'n2'];
const TRIES = 5;

const batchSoak = defineVerb({
  name: 'soak batch',
  group: 'Soak',
  summary: 'run batches of short jobs in a native lab while agents, relays and runners are killed and links are cut',
  details: [
    'With --retries each job must have exactly one result, and without it none may run twice. Exits with 1 otherwise,',
    'or if anything is left behind. PLUMPOS_LAB=DIR uses a running lab with n1, n2 and head, and leaves it up.',
  ].join('\n'),
  examples: ['sudo plumpos soak batch', 'sudo plumpos soak batch --count 500 --seed 7'],
  options: {
    count: { type: 'integer', value: 'N', min: 1, default: 5000, help: 'number of jobs in each batch' },
    seed: { type: 'integer', value: 'S', min: 0, default: 1, help: 'seed of the faults' },
  },
  async run({ values: { count, seed }, io }) {
    const { say } = progressLog(io);
    await using lab = await openSoakLab(NODES, io, true);
    const all: string[] = [];
    for (const tries of [TRIES, 1]) {
      io.signal.throwIfAborted();
      const plan = { nodes: NODES, count, tries, seed: seed + tries, say };
      const { faults, failed, repeated, problems } = await batchUnderFaults(lab, plan);
      const name = tries > 1 ? `--retries ${tries}` : 'no retries';
      io.out(`${name}: ${count} jobs, ${faults} faults, ${failed} failed, ${repeated} repeated runs\n`);
      all.push(...problems);
    }
    all.push(...(await leftOver(lab, { home: 'head', nodes: NODES })));
    io.out(all.length === 0 ? 'all right\n' : `not right:\n${all.join('\n')}\n`);
    return all.length === 0 ? EXIT.done : EXIT.failed;
  },
});

await runSoak(batchSoak);
