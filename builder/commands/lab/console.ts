// `plumpos lab console`: attaches the terminal to the serial console of a lab machine.

import { defineVerb } from '#runtime/common/cli/verb.ts';
import { attachLab } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';
import { passThrough } from '../../lab/control/pass-through.ts';
import { requireNames } from './words.ts';

/** Ctrl-], as in telnet and virsh. */
const ESCAPE = 0x1d;

export const consoleVerb = defineVerb({
  name: 'console',
  group: 'Lab',
  summary: 'attach to the serial console of a machine, starting with its last lines',
  words: 'NAME',
  maxWords: 1,
  details: 'Ctrl-] or the end of the input detaches.',
  examples: ['plumpos lab console n1'],
  options: {},
  async run({ positionals, io }) {
    const [name = ''] = requireNames(positionals, 'console');
    const session = await attachLab(labDirectory(io.env), { verb: 'console', name });
    if (process.stdin.isTTY) io.err(`console of ${name}; press Ctrl-] to detach`);
    return await passThrough(session, { raw: true, escape: ESCAPE, signal: io.signal });
  },
});
