// The entry point of the workstation commands (build, boot, lab and so on).
import { firstHelp } from '#runtime/common/cli/first-help.ts';
import { runProgram } from '#runtime/common/cli/cli.ts';
import { MEMBER_VERBS } from '#runtime/common/cli/other-verbs.ts';
import { printed, processIo } from '#runtime/common/cli/process-io.ts';
import { VERSION } from '#runtime/common/base/version.ts';
import { builderVerbs } from './commands/verbs.ts';

const io = processIo();
// Only jobs inherit the caller's ignored signals. The tests must be able to interrupt the commands that they start.
delete process.env['PLUMPOS_IGNORED_SIGNALS'];
const status = await runProgram(
  {
    verbs: builderVerbs,
    examples: ['plumpos build', 'plumpos boot --until joined', 'plumpos lab up 2 --head'],
    firstHelp: firstHelp(true),
    version: VERSION,
    otherVerbs: MEMBER_VERBS,
  },
  process.argv.slice(2),
  io,
);
await printed();
process.exit(status);
