// `plumpos lab cut` and `plumpos lab mend`: inject network faults and remove them.

import { EXIT, PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { askLab } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';
import { MACHINES_AS_JSON } from './machine-table.ts';
import { requireNames } from './words.ts';

export const cutVerb = defineVerb({
  name: 'cut',
  group: 'Lab',
  summary: 'disconnect a machine from the network, or from one other machine',
  words: 'NAME [NAME2]',
  maxWords: 2,
  details:
    'The switch drops all frames and the link stays up. With --carrier the link goes down, which the NICs detect.\nEach NAME can be a group of machines, separated by commas.',
  examples: [
    'plumpos lab cut n3',
    'plumpos lab cut n1 n2',
    'plumpos lab cut head,n1 n2,n3',
    'plumpos lab cut n3 --carrier',
  ],
  options: {
    carrier: { type: 'flag', help: 'take the link down, like unplugging the cables' },
    json: MACHINES_AS_JSON,
  },
  async run({ values: { carrier, json }, positionals, io }) {
    const [name = '', other = ''] = requireNames(positionals, 'cut');
    if (carrier && other !== '')
      throw new PlumpError('PLUMP_USAGE', 'there is no cable between two machines: --carrier takes one name');
    const both = name.split(',').find((one) => other.split(',').includes(one));
    if (both) throw new PlumpError('PLUMP_USAGE', `${both} cannot be cut off from itself`);
    const cut = await askLab(labDirectory(io.env), { verb: 'cut', name, other, carrier }, io.signal);
    if (json) io.out(`${JSON.stringify(cut)}\n`);
    return EXIT.done;
  },
});

export const mendVerb = defineVerb({
  name: 'mend',
  group: 'Lab',
  summary: 'undo every lab cut',
  options: { json: MACHINES_AS_JSON },
  async run({ values, io }) {
    const all = await askLab(labDirectory(io.env), { verb: 'mend' }, io.signal);
    if (values.json) io.out(`${JSON.stringify(all)}\n`);
    return EXIT.done;
  },
});
