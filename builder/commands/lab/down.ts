// `plumpos lab down`: stops the lab and waits until its process and directory are gone.

import { existsSync, readFileSync } from 'node:fs';
import { systemClock } from '#runtime/common/base/clock.ts';
import { pollUntil } from '#runtime/common/base/poll-until.ts';
import { EXIT } from '#runtime/common/base/errors.ts';
import { parseProcessStat } from '#runtime/common/base/process-stat.ts';
import { defineVerb } from '#runtime/common/cli/verb.ts';
import { askLab } from '../../lab/control/control-client.ts';
import { labDirectory } from '../../lab/control/lab-folder.ts';

const EXIT_POLL = { clock: systemClock(), intervalMs: 20, timeoutMs: 10_000 };

export const downVerb = defineVerb({
  name: 'down',
  group: 'Lab',
  summary: 'stop all machines immediately and remove the lab',
  options: { json: { type: 'flag', help: 'print the result as a JSON object' } },
  async run({ values, io }) {
    const directory = labDirectory(io.env);
    const { pid } = (await askLab(directory, { verb: 'down' }, io.signal)) as { pid: number };
    await pollUntil(() => !existsSync(directory) && !isRunning(pid), EXIT_POLL);
    if (values.json) io.out(`${JSON.stringify({ down: true })}\n`);
    return EXIT.done;
  },
});

/** A zombie process does not count as running. */
function isRunning(pid: number): boolean {
  try {
    return parseProcessStat(readFileSync(`/proc/${pid}/stat`, 'latin1'))?.state !== 'Z';
  } catch {
    return false;
  }
}
