// `plumpos lab link`: limits and delays the links of machines in a native lab.

import { EXIT } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { askLab } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';
import { parseLinkLimits } from '../../lab/room/link-limits.ts';
import { MACHINES_AS_JSON } from './machine-table.ts';
import { requireNames } from './words.ts';

export const linkVerb = defineVerb({
  name: 'link',
  group: 'Lab',
  summary: 'limit and delay the links of machines in a native lab',
  words: 'LIMITS NAME…',
  details: [
    'LIMITS is a rate for each direction (kbit, mbit or gbit), a time that is added to each round trip (ms), or both.',
    "They replace the machine's earlier limits, and last until 'full' removes them.",
  ].join('\n'),
  examples: ['plumpos lab link 20mbit,3ms head', 'plumpos lab link full head'],
  options: { json: MACHINES_AS_JSON },
  async run({ values, positionals: [limits = '', ...words], io }) {
    parseLinkLimits(limits);
    const request = { verb: 'link', names: requireNames(words, 'link'), limits } as const;
    const machines = await askLab(labDirectory(io.env), request, io.signal);
    if (values.json) io.out(`${JSON.stringify(machines)}\n`);
    return EXIT.done;
  },
});
