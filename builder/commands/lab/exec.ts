// `plumpos lab exec`: runs a program on a lab machine through the command channel.

import { PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { attachLab } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';
import { passThrough } from '../../lab/control/pass-through.ts';

export const execVerb = defineVerb({
  name: 'exec',
  group: 'Lab',
  summary: 'run a program on a machine, as root',
  words: 'NAME -- COMMAND…',
  stopAtWord: true,
  details:
    'Input, output and exit status are those of the program. It uses no network, so it also works after lab cut.',
  examples: ['plumpos lab exec n1 -- plumpos nodes', 'plumpos lab exec -t head -- su - alice'],
  options: {
    tty: { type: 'flag', short: 't', help: 'give the program a terminal' },
    timeout: { type: 'number', value: 'SECONDS', min: 1, help: 'kill the program after this time (default: never)' },
  },
  async run({ values: { tty, timeout }, positionals, io }) {
    const [name = '', ...rest] = positionals;
    const argv = rest[0] === '--' ? rest.slice(1) : rest;
    if (argv[0] === undefined || (argv[0].startsWith('-') && rest[0] !== '--'))
      throw new PlumpError('PLUMP_USAGE', 'lab exec needs a machine name and a command', {
        hint: 'plumpos lab exec n1 -- plumpos nodes',
      });
    const seconds = timeout ?? 0;
    const command = tty ? ['env', `TERM=${io.env['TERM'] || 'linux'}`, ...argv] : argv;
    const session = await attachLab(
      labDirectory(io.env),
      { verb: 'exec', name, argv: command, tty, seconds },
      (chunk) => void process.stderr.write(chunk),
    );
    return await passThrough(session, { raw: tty, signal: io.signal });
  },
});
