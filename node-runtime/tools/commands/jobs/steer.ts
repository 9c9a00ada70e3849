// `plumpos lock`, `unlock` and `mask` restrict where a job may run.
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';
import type { JobView } from '../../../common/model/job/job.ts';
import { pidOf } from './pid-word.ts';

export const lockVerb = defineVerb({
  name: 'lock',
  group: 'Jobs',
  summary: 'keep a job or a process where it is: neither the balancer nor migrate moves it',
  words: 'PID',
  maxWords: 1,
  details: `Like 'run --nomig', for a running job. The lock of an ordinary process also covers its descendants.
/run/hpc/PID/lock does the same, like openMosix's /proc/PID/lock.`,
  examples: ['plumpos lock 4711'],
  options: {},
  run: ({ positionals: [pidArg] }) => lock(pidArg, true),
});

export const unlockVerb = defineVerb({
  name: 'unlock',
  group: 'Jobs',
  summary: 'let a locked job or process be moved again',
  words: 'PID',
  maxWords: 1,
  examples: ['plumpos unlock 4711'],
  options: {},
  run: ({ positionals: [pidArg] }) => lock(pidArg, false),
});

async function lock(pidArg: string | undefined, locked: boolean): Promise<number> {
  await agentClient().jobs.steer(pidOf(pidArg, locked ? 'lock' : 'unlock'), { locked });
  return EXIT.done;
}

export const maskVerb = defineVerb({
  name: 'mask',
  group: 'Jobs',
  summary: 'show or change the members on which a job may run',
  words: 'PID',
  maxWords: 1,
  details: `\
Sets what 'plumpos run --only' and '--not' set at the start. A job on an excluded member stays there until it is
moved, and a job may always return home. Without options, prints the current mask. /run/hpc/PID offers the same through
openMosix's files migfilter, migpolicy and mignodes.`,
  examples: ['plumpos mask 4711 --only n1,n3', 'plumpos mask 4711 --not n2', 'plumpos mask 4711 --none'],
  options: {
    only: { type: 'string', value: 'NODE,…', help: 'allow only these members' },
    not: { type: 'string', value: 'NODE,…', help: 'exclude these members' },
    none: { type: 'flag', help: 'remove the mask and allow all members' },
    json: { type: 'flag', help: 'print the mask as one JSON object' },
  },
  run: async ({ values, positionals: [pidArg], io }) => {
    const pid = pidOf(pidArg, 'mask');
    const { only, not, none } = values;
    if (none && (only !== undefined || not !== undefined))
      throw new PlumpError('PLUMP_USAGE', 'plumpos mask: --none excludes --only and --not');
    const { jobs } = agentClient();
    if (none || only !== undefined || not !== undefined) {
      const splitList = (text: string | undefined) => text?.split(',');
      await jobs.steer(pid, { mask: { only: splitList(only), not: splitList(not) } });
      return EXIT.done;
    }
    const job = (await jobs.list()).find((candidate) => candidate.pid === pid);
    if (job === undefined) throw new PlumpError('PLUMP_REFUSED', `${pid} is no job of yours`);
    io.out(values.json ? `${JSON.stringify(maskOfView(job))}\n` : maskLine(job));
    return EXIT.done;
  },
});

function maskOfView({ only, not }: JobView) {
  return { ...(only && { only }), ...(not && { not }) };
}

function maskLine({ only, not }: JobView): string {
  if (only !== undefined) return `only ${only.join(',')}\n`;
  return not === undefined ? 'all members\n' : `not ${not.join(',')}\n`;
}
