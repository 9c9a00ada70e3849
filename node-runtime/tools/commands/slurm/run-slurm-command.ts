// Runs one of Slurm's commands, and reports its errors as Slurm does.
import { EXIT } from '../../../common/base/errors.ts';
import { VERSION } from '../../../common/base/version.ts';
import { optionLines } from '../../../common/cli/help.ts';
import type { OptionTable } from '../../../common/cli/options.ts';
import { processIo } from '../../../common/cli/process-io.ts';
import { C_CONSTANTS } from '../../../common/model/c-constants.ts';
import type { SLURM_COMMANDS } from '../../../common/model/job/submission.ts';
import { type Arguments, getopt } from './getopt.ts';
import { noteRefusal } from './job-directory.ts';
import { losesWork } from './lost-work.ts';
import { sacct } from './sacct/sacct.ts';
import { sbatch } from './sbatch.ts';
import { scancel } from './scancel.ts';
import { scontrol } from './scontrol.ts';
import { sinfo } from './sinfo.ts';
import { errorLine } from './slurm-command.ts';
import { squeue } from './squeue.ts';

const COMMANDS = { sbatch, squeue, scancel, sacct, sinfo, scontrol };
const COMMON_OPTIONS = {
  help: { type: 'flag', help: 'show this help' },
  version: { type: 'flag', short: 'V', help: 'show the version' },
} as const;

export async function runSlurmCommand(name: (typeof SLURM_COMMANDS)[number], args: readonly string[]): Promise<number> {
  const [io, command] = [processIo(), COMMANDS[name]];
  const table = { ...command.options, ...COMMON_OPTIONS };
  let parsed: Arguments<OptionTable> | undefined;
  try {
    parsed = getopt(table, args, command.stopAtWord);
    if (parsed.given.help !== undefined || 'usage' in parsed.given)
      io.out(`${[`Usage: ${name} [OPTIONS] ${command.words}`.trimEnd(), '', ...optionLines(table)].join('\n')}\n`);
    else if (parsed.given.version !== undefined)
      io.out(`slurm ${C_CONSTANTS.SLURM_VERSION} (the commands of PlumpOS ${VERSION})\n`);
    else return await command.run(parsed, io, args);
    return EXIT.done;
  } catch (error) {
    // A signal only ends the command, as when `timeout` ends the wait of sbatch.
    if (!io.signal.aborted && losesWork({ name, args, parsed }, error)) noteRefusal(name, error);
    io.err(errorLine(name, error));
    return EXIT.failed;
  }
}
