// The description of one of Slurm's commands, and the form of its errors.
import { withoutControls } from '../../../common/base/controls.ts';
import { messageOf, PlumpError } from '../../../common/base/errors.ts';
import type { OptionTable } from '../../../common/cli/options.ts';
import type { Io } from '../../../common/cli/verb.ts';
import type { Arguments } from './getopt.ts';

export interface SlurmCommand<T extends OptionTable = OptionTable> {
  /** The synopsis of the arguments. */
  readonly words: string;
  readonly options: T;
  readonly stopAtWord?: boolean;
  /** Returns the exit status. @param typed the words from which `args` were parsed */
  run(args: Arguments<T>, io: Io, typed: readonly string[]): Promise<number>;
}

export function defineSlurmCommand<const T extends OptionTable>(command: SlurmCommand<T>): SlurmCommand {
  return command as unknown as SlurmCommand;
}

export function errorLine(command: string, error: unknown): string {
  return `${command}: error: ${errorText(error)}`;
}

export function errorText(error: unknown): string {
  const hint = error instanceof PlumpError && error.hint !== undefined ? `; ${error.hint}` : '';
  return `${withoutControls(messageOf(error))}${hint}`;
}
