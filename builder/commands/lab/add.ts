// `plumpos lab add`: adds nodes or heads to the running lab.

import { EXIT } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { askLab } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';
import type { MachineView } from '../../lab/control/room-answers.ts';
import { machineTable } from './machine-table.ts';
import { parseCount } from './words.ts';

export const addVerb = defineVerb({
  name: 'add',
  group: 'Lab',
  summary: 'add N nodes (default 1) or heads to the lab and wait until they have joined',
  words: '[N]',
  maxWords: 1,
  details:
    'With plumpos.join=CODE in ARGS, the new nodes belong to another cluster on the same network.\nWith an empty CODE, they wait for plumpos admit.',
  examples: ['plumpos lab add', 'plumpos lab add 0 --head'],
  options: {
    head: { type: 'integer', value: 'M', implied: '1', default: 0, min: 0, help: 'number of heads (Debian PCs)' },
    'no-join': { type: 'flag', help: 'do not join the heads; run sudo plumpos join on them yourself' },
    append: { type: 'string', value: 'ARGS', default: '', help: 'additional kernel arguments for the nodes' },
    netboot: {
      type: 'choice',
      choices: ['bios', 'uefi', 'secureboot'],
      help: "boot the nodes with this firmware from a head's 'plumpos serve', and wait only until they are ready",
    },
    json: { type: 'flag', help: 'print the new machines as a JSON array' },
  },
  async run({ values, positionals, io }) {
    const nodes = parseCount(positionals[0] ?? '1', 'N');
    const { head: heads, append, 'no-join': noJoin } = values;
    const request = { verb: 'add', nodes, heads, append, noJoin, netboot: values.netboot ?? '' } as const;
    const added = await askLab(labDirectory(io.env), request, io.signal, (text) => io.err(text));
    const machines = added as readonly MachineView[];
    io.out(values.json ? `${JSON.stringify(machines)}\n` : machineTable(machines));
    return EXIT.done;
  },
});
