// `plumpos soak migrate`: migrates jobs at random while agents, links and nodes fail, then verifies every job.
import { EXIT } from '#runtime/base/errors.ts';
import { defineVerb } from '#runtime/cli/verb.ts';
import { leftOver } from '../helpers/left-over.ts';
import { openSoakLab } from './common/soak-lab.ts';
import { runAndReport, runSoak, progressLog } from './common/soak-program.ts';
import { reportOf, reportText } from './migrate/report.ts';
import { Soak } from './migrate/soak.ts';

const migrateSoak = defineVerb({
  name: 'soak migrate',
  group: 'Soak',
  summary: 'migrate jobs at random while nodes, links and agents fail',
  details: [
    'Each job must end with its expected output and status, or with status 125 and the name of a host that lost power',
    'while it held the job. Exits with 1 if a job is lost or runs twice. PLUMPOS_LAB=DIR uses a running lab and',
    'leaves it up. With --checkpoint, a job that has a checkpoint must survive its host.',
  ].join('\n'),
  examples: ['plumpos soak migrate --count 100', 'plumpos soak migrate --count 20 --seed 4711 --json'],
  options: {
    count: { type: 'integer', value: 'N', min: 1, default: 100, help: 'number of migrations to request' },
    seed: { type: 'integer', value: 'S', min: 0, help: 'repeat the run that printed this seed' },
    nodes: { type: 'integer', value: 'N', min: 2, default: 2, help: 'number of nodes besides the head' },
    jobs: { type: 'integer', value: 'N', min: 1, default: 5, help: 'number of concurrent jobs' },
    checkpoint: { type: 'integer', value: 'SECONDS', min: 10, help: 'give the jobs checkpoints at this interval' },
    json: { type: 'flag', help: 'print the report as one JSON object' },
  },
  async run({ values, io }) {
    const seed = values.seed ?? Math.floor(Math.random() * 2 ** 31);
    const nodes = Array.from({ length: values.nodes }, (_, index) => `n${index + 1}`);
    const stage = { home: 'head', nodes, slots: values.jobs };
    const { seconds, say } = progressLog(io);
    say(`seed ${seed}`);
    await using lab = await openSoakLab(nodes, io);
    const soak = new Soak(lab, {
      stage,
      seed,
      count: values.count,
      checkpointSeconds: values.checkpoint,
      signal: io.signal,
      say,
    });
    const work = async () => {
      await soak.run();
      soak.tally.leftOver.push(...(await leftOver(lab, stage)));
    };
    const report = await runAndReport(work, {
      report: () => reportOf(soak.tally, seed, seconds()),
      print: (result) => io.out(values.json ? `${JSON.stringify(result)}\n` : reportText(result)),
    });
    return report.lost + report.doubled > 0 ? EXIT.failed : EXIT.done;
  },
});

await runSoak(migrateSoak);
