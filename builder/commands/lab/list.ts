// `plumpos lab list`: prints the machines of the lab.

import { EXIT } from '#runtime/common/base/errors.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { askLab } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';
import type { MachineView } from '../../lab/control/room-answers.ts';
import { machineTable } from './machine-table.ts';

export const listVerb = defineVerb({
  name: 'list',
  group: 'Lab',
  summary: 'list the machines of the lab',
  options: { json: { type: 'flag', help: 'print the machines as a JSON array' } },
  async run({ values, io }) {
    const machines = (await askLab(labDirectory(io.env), { verb: 'list' }, io.signal)) as readonly MachineView[];
    io.out(values.json ? `${JSON.stringify(machines)}\n` : machineTable(machines));
    return EXIT.done;
  },
});
