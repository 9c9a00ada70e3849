// `plumpos stress` is the successor of the openMosix stress test.
import { EXIT, PlumpError } from '../../common/base/errors.ts';
import { defineVerb } from '../../common/cli/verb.ts';
import { agentClient } from '../client/agent-client.ts';
import { whoRuns } from './who-runs.ts';

export const stressVerb = defineVerb({
  name: 'stress',
  group: 'Cluster',
  summary: 'test the cluster under load, and write a report',
  details: `\
Runs key generation, memory growth, fork storms, system-call checks and file copies through /mfs. It first measures the
speed-up of each workload on more and more members, and then migrates jobs of all workloads without pause. Every result
is verified, and the exit status is 1 if anything failed. The report is one HTML file without keys, addresses or user
names, so you can attach it to a bug report. docs/reference/operating.md explains it.
--hardware instead tests the RAM, CPUs, temperature and link of each node, for about a minute. The exit status is then
1 if a PC is faulty, and 3 if one has a warning or could not be tested.`,
  examples: [
    'plumpos stress',
    'plumpos stress --hardware',
    'sudo plumpos stress --user alice --minutes 60 --report /tmp/stress.html',
  ],
  options: {
    hardware: { type: 'flag', help: 'test the hardware of all nodes, and print one verdict for each' },
    minutes: { type: 'integer', value: 'N', min: 1, default: 5, help: 'approximate duration, except with --hardware' },
    report: { type: 'string', value: 'FILE', help: 'write the report here (default: plumpos-stress-DATE-TIME.html)' },
    user: { type: 'string', value: 'NAME', help: 'run as this user (for root, whose own programs stay at home)' },
    json: { type: 'flag', help: "print the report's figures as one JSON object" },
  },
  run: async ({ values, io }) => {
    const { chooseReportFile, resultText, writeReport } = await import('./stress/output.ts');
    const { planStress } = await import('./stress/plan.ts');
    const { stress } = await import('./stress/stress.ts');
    const { STRESS_LOAD } = await import('../../system/linux/process/native-program.ts');
    const agent = agentClient(io.signal);
    const { jobs } = agent;
    const [nodes, places, settings] = await Promise.all([agent.nodes('missing'), jobs.places(), jobs.settings()]);
    const kind = nodes.find(({ self }) => self)?.kind ?? 'head';
    const as = whoRuns(
      values.user,
      process.getuid?.() ?? 0,
      kind,
      `plumpos stress${values.hardware ? ' --hardware' : ''} --user NAME`,
    );
    if (values.hardware) {
      if (values.report !== undefined) throw new PlumpError('PLUMP_USAGE', '--hardware writes no --report: use --json');
      const { testHardware } = await import('./stress/hardware-test.ts');
      return await testHardware({ agent: agentClient(), as, io, program: STRESS_LOAD }, nodes, values.json);
    }
    const plan = planStress(nodes, places, Number(settings['jobs']));
    const file = chooseReportFile(values.report, io.cwd, new Date());
    const result = await stress({ agent: agentClient(), as, io, program: STRESS_LOAD }, plan, values.minutes * 60);
    // An interrupted run leaves a report only if it has found something.
    if (result.failures.length === 0) io.signal.throwIfAborted();
    // The result is printed even if the report cannot be written.
    io.out(values.json ? `${JSON.stringify({ ...result, report: file })}\n` : resultText(result));
    writeReport(file, result);
    io.err(`the report is ${file}`);
    io.signal.throwIfAborted();
    return result.passed ? EXIT.done : EXIT.failed;
  },
});
