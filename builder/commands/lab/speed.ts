// `plumpos lab speed`: slows running machines down, so that they need not boot slowly too.

import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { askLab } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';
import { MACHINES_AS_JSON } from './machine-table.ts';
import { requireNames } from './words.ts';

export const speedVerb = defineVerb({
  name: 'speed',
  group: 'Lab',
  summary: 'let machines run for only a fraction of the time; 1 is full speed',
  words: 'FRACTION NAME…',
  details: "A member keeps the speed that it has measured until 'plumpos tune' runs there.",
  examples: ['plumpos lab speed 0.5 n2'],
  options: { json: MACHINES_AS_JSON },
  async run({ values, positionals: [text = '', ...words], io }) {
    const fraction = Number(text);
    if (!(fraction > 0 && fraction <= 1))
      throw new PlumpError('PLUMP_USAGE', `lab speed takes a fraction above 0 and up to 1, not '${text}'`);
    const request = { verb: 'speed', names: requireNames(words, 'speed'), fraction } as const;
    const machines = await askLab(labDirectory(io.env), request, io.signal, (line) => io.err(line));
    if (values.json) io.out(`${JSON.stringify(machines)}\n`);
    return EXIT.done;
  },
});
