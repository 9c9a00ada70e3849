// `plumpos lab kill`, `off` and `start`: control the power of lab machines.

import { EXIT } from '#runtime/common/base/errors.ts';
import { defineVerb, type Verb } from '#runtime/common/cli/verb.ts';
import { askLab } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';
import { MACHINES_AS_JSON } from './machine-table.ts';
import { requireNames } from './words.ts';

export const killVerb = powerVerb('kill', 'cut the power of machines');

export const offVerb = powerVerb('off', 'press the power button of machines and wait until they are off');

/** A restarted machine keeps no state from its previous boot. */
export const startVerb = powerVerb('start', 'power machines on again and wait until they have joined');

function powerVerb(name: 'kill' | 'off' | 'start', summary: string): Verb {
  return defineVerb({
    name,
    group: 'Lab',
    summary,
    words: 'NAME…',
    examples: [`plumpos lab ${name} n2`],
    options: { json: MACHINES_AS_JSON },
    async run({ values, positionals, io }) {
      const names = requireNames(positionals, name);
      const machines = await askLab(labDirectory(io.env), { verb: name, names }, io.signal, (text) => io.err(text));
      if (values.json) io.out(`${JSON.stringify(machines)}\n`);
      return EXIT.done;
    },
  });
}
