// The commands of a batch without a command, in which each argument is a command line for the user's shell.
import { isUtf8 } from 'node:buffer';
import { textOf } from '../../../../common/base/byte-text.ts';
import { exportedFunctions } from '../../../../common/cli/caller.ts';
import { PlumpError } from '../../../../common/base/errors.ts';
import type { Io } from '../../../../common/cli/verb.ts';
import { type Commands, shellOf } from './command-template.ts';
import type { JobInput } from './placeholders.ts';

/** The arguments of several lists are joined by spaces, as in GNU parallel. */
export function lineCommands(env: Io['env']): Commands {
  const shell = (exportedFunctions(env).length === 0 && env['SHELL']) || textOf(shellOf(env));
  const text = ({ args }: JobInput) => args.join(' ');
  return {
    placeholders: [],
    highestPosition: 0,
    baseBytes: 0,
    bytesFor: (args) => args.join(' ').length,
    text,
    argv: (input) => [shell, '-c', textOf(text(input))],
    check(input) {
      if (!isUtf8(Buffer.from(text(input), 'latin1')))
        throw new PlumpError('PLUMP_INPUT', `job ${input.seq}: the command is not valid UTF-8`);
    },
  };
}
