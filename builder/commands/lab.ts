// `plumpos lab`: the parent of the commands that run a test cluster of virtual PCs on this machine.

import { PlumpError } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { addVerb } from './lab/add.ts';
import { consoleVerb } from './lab/console.ts';
import { copyVerb } from './lab/copy.ts';
import { cutVerb, mendVerb } from './lab/cut.ts';
import { downVerb } from './lab/down.ts';
import { execVerb } from './lab/exec.ts';
import { linkVerb } from './lab/link.ts';
import { listVerb } from './lab/list.ts';
import { killVerb, offVerb, startVerb } from './lab/power.ts';
import { speedVerb } from './lab/speed.ts';
import { upVerb } from './lab/up.ts';

export const labVerb = defineVerb({
  name: 'lab',
  group: 'On the workstation',
  summary: 'run a test cluster of virtual PCs on one virtual network',
  words: 'VERB …',
  details: [
    'Nodes are named n1, n2 … and heads head, head2 …, in the lab and in the cluster. A lab runs in the background',
    'until lab down, or for two hours. Set PLUMPOS_LAB=DIR to run a second lab beside the first.',
  ].join('\n'),
  examples: ['plumpos lab up 2 --head', 'plumpos lab exec -t head -- su - alice', 'plumpos lab down'],
  options: {},
  verbs: [
    upVerb,
    addVerb,
    listVerb,
    execVerb,
    copyVerb,
    consoleVerb,
    cutVerb,
    mendVerb,
    speedVerb,
    linkVerb,
    killVerb,
    offVerb,
    startVerb,
    downVerb,
  ],
  run: async () => {
    throw new PlumpError('PLUMP_USAGE', 'lab needs a subcommand', { hint: 'plumpos lab --help lists the subcommands' });
  },
});
