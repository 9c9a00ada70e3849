// `plumpos soak balance`: runs a changing job mix under the balancer and checks for ping-pong and idle members.
import { EXIT } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { Mix } from './balance/mix.ts';
import { reportOf, reportText } from './balance/report.ts';
import { openSoakLab } from './common/soak-lab.ts';
import { runAndReport, runSoak, progressLog } from './common/soak-program.ts';

const HOME = 'head';

const balanceSoak = defineVerb({
  name: 'soak balance',
  group: 'Soak',
  summary: 'run a changing mix of jobs for half an hour and let the balancer move them',
  details: [
    'Exits with 1 if a job moves more than twice in a minute, if a result is wrong, or if a member is idle for longer',
    'than two gossip periods plus the slowest move while another has two CPU-bound jobs per CPU.',
    'PLUMPOS_LAB=DIR uses a running lab with a head and nodes, and leaves it up.',
  ].join('\n'),
  examples: ['plumpos soak balance', 'plumpos soak balance --minutes 10 --seed 4711 --json'],
  options: {
    minutes: { type: 'number', value: 'M', min: 1, default: 30, help: 'keep starting jobs for this long' },
    seed: { type: 'integer', value: 'S', min: 0, help: 'repeat the run that printed this seed' },
    nodes: { type: 'integer', value: 'N', min: 1, default: 2, help: 'number of nodes besides the head' },
    jobs: { type: 'integer', value: 'N', min: 1, default: 12, help: 'maximum number of concurrent jobs' },
    json: { type: 'flag', help: 'print the report as one JSON object' },
  },
  async run({ values, io }) {
    const seed = values.seed ?? Math.floor(Math.random() * 2 ** 31);
    const nodes = Array.from({ length: values.nodes }, (_, index) => `n${index + 1}`);
    const { seconds, say } = progressLog(io);
    say(`seed ${seed}`);
    await using lab = await openSoakLab(nodes, io);
    await lab.on(HOME, 'plumpos', 'ctl', 'nostay');
    const { signal } = io;
    const mix = new Mix(lab, { home: HOME, seed, seconds: values.minutes * 60, jobs: values.jobs, signal, say });
    const report = await runAndReport(() => mix.run(), {
      report: () => reportOf(mix.tally, seed, seconds()),
      print: (result) => io.out(values.json ? `${JSON.stringify(result)}\n` : reportText(result)),
    });
    return report.failed.length > 0 ? EXIT.failed : EXIT.done;
  },
});

await runSoak(balanceSoak);
