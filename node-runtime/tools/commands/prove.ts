// `plumpos prove` measures the cluster's speed-up with the experiment of the 2003 article.
import { EXIT } from '../../common/base/errors.ts';
import { defineVerb } from '../../common/cli/verb.ts';
import { agentClient } from '../client/agent-client.ts';
import { whoRuns } from './who-runs.ts';

export const proveVerb = defineVerb({
  name: 'prove',
  group: 'Cluster',
  summary: 'measure the speed-up that the cluster gives to CPU-bound loops',
  details: `Runs two equal awk loops three times: held on this member, left to the balancer, and placed by hand. A
PC with more CPUs runs one loop per CPU, plus one for each CPU that other members contribute. A last run starts
--per-cpu loops for each CPU of the cluster. The speed-up is held ÷ balanced, and the ceiling is held ÷ by hand. The
exit status is 1 if a loop prints a wrong result. The command takes about five times --seconds.
docs/reference/operating.md explains the output.`,
  examples: [
    'plumpos prove --plain',
    'sudo plumpos prove --user alice --seconds 300',
    'plumpos prove --seconds 30 --json',
  ],
  options: {
    seconds: { type: 'integer', value: 'S', min: 1, default: 120, help: 'run time of one loop alone on a local CPU' },
    'per-cpu': { type: 'integer', value: 'K', min: 0, default: 1, help: 'loops per CPU in the last run; 0 skips it' },
    user: { type: 'string', value: 'NAME', help: 'run as this user (for root, whose own programs stay at home)' },
    plain: { type: 'flag', help: "start the loops as the article did, without 'plumpos run'; needs 'auto on'" },
    json: { type: 'flag', help: 'print the figures as one JSON object' },
  },
  run: async ({ values, io }) => {
    const agent = agentClient();
    const { jobs } = agent;
    const [nodes, places, settings] = await Promise.all([agent.nodes('missing'), jobs.places(), jobs.settings()]);
    const kind = nodes.find(({ self }) => self)?.kind ?? 'head';
    const as = whoRuns(values.user, process.getuid?.() ?? 0, kind, 'plumpos prove --user NAME');
    const { prove } = await import('./prove/prove.ts');
    const report = await prove(
      { agent, views: { nodes, places }, settings, as, io, isPlain: values.plain },
      values.seconds,
      values['per-cpu'],
    );
    const { reportText } = await import('./prove/report.ts');
    io.out(values.json ? `${JSON.stringify(report)}\n` : reportText(report));
    return report.right ? EXIT.done : EXIT.failed;
  },
});
