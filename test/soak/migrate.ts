// `plumpos soak migrate`: migrates jobs at random while processes, links and members fail, and verifies every job.
import { EXIT } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { LabUnderTest } from '../helpers/lab/lab.ts';
import { openSoakLab } from './common/soak-lab.ts';
import { runAndReport, runSoak, progressLog } from './common/soak-program.ts';
import { EMULATED, NATIVE } from './migrate/pace.ts';
import { reportOf, reportText } from './migrate/report.ts';
import { Soak } from './migrate/soak.ts';

const migrateSoak = defineVerb({
  name: 'soak migrate',
  group: 'Soak',
  summary: 'migrate jobs at random while members, links, agents, relays and CRIU fail',
  details: [
    'Each job must end with its expected output and status. It may end with 125 only if its host lost power or its',
    'dumping CRIU was killed, and it ends with its home. Exits with 1 if a job is wrong, hangs, runs twice or leaves',
    'something behind, and keeps its files and the logs in TMPDIR. PLUMPOS_LAB=DIR uses a running lab and leaves it',
    'up. With --checkpoint, a job that has a checkpoint must survive its host.',
  ].join('\n'),
  examples: ['plumpos soak migrate --count 100', 'plumpos soak migrate --native --count 1000 --seed 4711 --json'],
  options: {
    count: { type: 'integer', value: 'N', min: 1, default: 100, help: 'number of migrations that must succeed' },
    seed: { type: 'integer', value: 'S', min: 0, help: 'repeat the choices of the run that printed this seed' },
    nodes: {
      type: 'integer',
      value: 'N',
      min: 2,
      help: 'number of nodes besides the head (default: 2, or 3 with --native)',
    },
    jobs: { type: 'integer', value: 'N', min: 1, default: 5, help: 'number of concurrent jobs' },
    checkpoint: { type: 'integer', value: 'SECONDS', min: 10, help: 'give the jobs checkpoints at this interval' },
    native: { type: 'flag', help: 'use a native lab, whose migrations have no pre-copy' },
    json: { type: 'flag', help: 'print the report as one JSON object' },
  },
  async run({ values, io }) {
    const seed = values.seed ?? Math.floor(Math.random() * 2 ** 31);
    const nodes = Array.from({ length: values.nodes ?? (values.native ? 3 : 2) }, (_, index) => `n${index + 1}`);
    const stage = { home: 'head', nodes, slots: values.jobs };
    const { seconds, say } = progressLog(io);
    say(`seed ${seed}`);
    await using opened = await openSoakLab(nodes, io, values.native);
    // An interrupt aborts the commands of this handle, and the first one can still shut the lab down.
    await using lab = new LabUnderTest(opened.folder, io.signal);
    lab.isNative = opened.isNative;
    const soak = new Soak(lab, {
      stage,
      pace: values.native ? NATIVE : EMULATED,
      seed,
      count: values.count,
      checkpointSeconds: values.checkpoint,
      say,
    });
    const report = await runAndReport(() => soak.run(), {
      report: () => reportOf(soak.tally, seed, seconds()),
      print: (result) => io.out(values.json ? `${JSON.stringify(result)}\n` : reportText(result)),
    });
    return report.lost + report.doubled + report.leftOver.length > 0 ? EXIT.failed : EXIT.done;
  },
});

await runSoak(migrateSoak);
