// `plumpos renice`, `wait` and `forget`, which each act on one job.
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import { pidOf } from './pid-word.ts';

export const reniceVerb = defineVerb({
  name: 'renice',
  group: 'Jobs',
  summary: 'set the nice value of a job, wherever it runs',
  words: 'NICE PID',
  maxWords: 2,
  examples: ['plumpos renice 10 4711'],
  rewrite: (all) => (/^-\d+$/.test(all[0] ?? '') ? ['--', ...all] : all),
  options: {},
  run: async ({ positionals: [nice, pid] }) => {
    if (nice === undefined || !/^[+-]?\d{1,2}$/.test(nice) || Number(nice) < -20 || Number(nice) > 19)
      throw new PlumpError('PLUMP_USAGE', 'plumpos renice: NICE is a number from -20 to 19');
    await agentClient().jobs.nice(pidOf(pid, 'renice'), Number(nice));
    return EXIT.done;
  },
});

/** Meant for jobs that were started with --detach. */
export const waitVerb = defineVerb({
  name: 'wait',
  group: 'Jobs',
  summary: "wait for a job to end, and exit with the job's status",
  words: 'PID',
  maxWords: 1,
  examples: ['pid=$(plumpos run --detach make); plumpos wait $pid'],
  options: { json: { type: 'flag', help: 'print the ended job as one JSON object' } },
  run: async ({ values, positionals: [pidArg], io }) => {
    const pid = pidOf(pidArg, 'wait');
    for (;;) {
      const job = await agentClient(io.signal).jobs.wait(pid);
      io.signal.throwIfAborted();
      if (job.status === undefined) continue;
      if (job.text !== undefined) io.err(`plumpos: ${job.text}`);
      if (values.json) io.out(`${JSON.stringify(job)}\n`);
      return job.status;
    }
  },
});

export const forgetVerb = defineVerb({
  name: 'forget',
  group: 'Jobs',
  summary: 'give up a job whose host is unreachable, instead of waiting for it',
  words: 'PID',
  maxWords: 1,
  details: 'The job changes no more files, even if its host returns. The deputy exits with status 125.',
  options: {},
  run: async ({ positionals: [pidArg] }) => {
    await agentClient().jobs.forget(pidOf(pidArg, 'forget'));
    return EXIT.done;
  },
});
