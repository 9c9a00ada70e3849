// `plumpos renice`, `wait` and `forget`, which each act on one job.
import { existsSync } from 'node:fs';
import { systemClock } from '../base/clock.ts';
import { EXIT, PlumpError } from '../base/errors.ts';
import { defineVerb } from '../cli/verb.ts';
import { AGENT_AWAY_MS, agentClient } from '../client/agent-client.ts';
import { PATHS } from '../model/paths.ts';
import { pidOf } from './pid-word.ts';
import { retryUntil } from '../base/poll-until.ts';

const RETRY_DELAY_MS = 1000;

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
      const job = await retryWhileAgentRestarts(() => agentClient(io.signal).jobs.wait(pid), io.signal);
      io.signal.throwIfAborted();
      if (job.status === undefined) continue;
      if (job.text !== undefined) io.err(`plumpos: ${job.text}`);
      if (values.json) io.out(`${JSON.stringify(job)}\n`);
      return job.status;
    }
  },
});

/** Retries while the agent restarts, since it keeps its jobs. Fails at once on a machine where no agent has run. */
function retryWhileAgentRestarts<T>(request: () => Promise<T>, signal: AbortSignal): Promise<T> {
  const isAway = (error: unknown) =>
    error instanceof PlumpError && ['PLUMP_NO_AGENT', 'PLUMP_BUSY'].includes(error.code) && existsSync(PATHS.run);
  return retryUntil(request, isAway, {
    clock: systemClock(),
    intervalMs: RETRY_DELAY_MS,
    timeoutMs: AGENT_AWAY_MS,
    signal,
  });
}

export const forgetVerb = defineVerb({
  name: 'forget',
  group: 'Jobs',
  summary: 'give up a job whose host is unreachable, instead of waiting for it',
  words: 'PID',
  maxWords: 1,
  details: "The host first loses its access to the home's files. The deputy then exits with status 125.",
  options: {},
  run: async ({ positionals: [pidArg] }) => {
    await agentClient().jobs.forget(pidOf(pidArg, 'forget'));
    return EXIT.done;
  },
});
