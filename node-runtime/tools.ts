// The entry point of the command-line tools on a member. If they are called by another name, such as showmap or sbatch,
// the launcher passes that name as the first argument.
import { runProgram } from './common/cli/cli.ts';
import { messageOf } from './common/base/errors.ts';
import { WORKSTATION_VERBS } from './common/cli/other-verbs.ts';
import { processIo } from './common/cli/process-io.ts';
import { VERSION } from './common/base/version.ts';
import { runOtherProgram } from './tools/commands/other-programs.ts';
import { toolVerbs } from './tools/commands/verbs.ts';
import { OLD_NAMES } from './common/model/old-names.ts';
import { firstHelp } from './common/cli/first-help.ts';

const program = {
  verbs: toolVerbs,
  examples: ['plumpos nodes', 'plumpos status', 'sudo plumpos leave'],
  firstHelp: firstHelp(false),
  version: VERSION,
  otherVerbs: WORKSTATION_VERBS,
  commands: ['plumpos', ...OLD_NAMES],
};
const args = process.argv.slice(2);

(runOtherProgram(args) ?? runProgram(program, args, processIo())).then(
  (status) => {
    process.exitCode = status;
  },
  (error: unknown) => {
    process.stderr.write(`plumpos: ${messageOf(error)}\n`);
    process.exitCode = 1;
  },
);
