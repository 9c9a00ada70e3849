// `plumpos auto` lets the balancer migrate the caller's ordinary processes.
import { EXIT, PlumpError } from '../../../common/base/errors.ts';
import { defineVerb } from '../../../common/cli/verb.ts';
import { agentClient } from '../../client/agent-client.ts';

const ON = 'auto is on: your CPU-bound processes migrate when another member would run them faster';
const OFF = "auto is off: only jobs migrate, and processes that you name in 'plumpos migrate'";
const WARNING = `\
If a node loses power, the processes on it end with status 125. 'plumpos lock PID' keeps a process here.
A process that has been taken fails with status 1 if it then reads a credential or changes a login file ('plumpos confine'
lists them), or connects to one of your ports on 127.0.0.1 that its arguments, environment and script do not name.`;

export const autoVerb = defineVerb({
  name: 'auto',
  group: 'Jobs',
  summary: 'let your ordinary processes migrate by themselves',
  words: 'on|off|status',
  maxWords: 1,
  details: `\
With auto on, a process of yours that has been CPU-bound for some seconds becomes a job and migrates, if another member
would run it faster. Shells, editors, desktop programs and services are never taken. The switch applies to the calling
user on this machine, needs no sudo, and lasts over a head's reboots. Turning it off leaves existing jobs where they
are. 'plumpos ps --all --why' explains each process, and docs/reference/jobs.md has the rules.`,
  examples: ['plumpos auto on', 'plumpos auto status --json'],
  options: { json: { type: 'flag', help: 'print the state of the switch as one JSON object' } },
  run: async ({ values, positionals: [action = 'status'], io }) => {
    if (!['on', 'off', 'status'].includes(action))
      throw new PlumpError('PLUMP_USAGE', `plumpos auto: expected on, off or status, not '${action}'`);
    const view = await agentClient().jobs.auto(action === 'status' ? undefined : action === 'on');
    if (values.json) io.out(`${JSON.stringify(view)}\n`);
    else io.out(`${view.on ? ON : OFF}\n${action === 'on' ? `${WARNING}\n` : ''}`);
    if (values.json && action === 'on') io.err(WARNING);
    return EXIT.done;
  },
});
