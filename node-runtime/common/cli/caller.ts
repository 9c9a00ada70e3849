// Reads what the launchers saved about the caller of a command. jobs/home/native/plumpos/command/caller.h explains the variables.
import { constants } from 'node:os';
import { C_CONSTANTS } from '../model/c-constants.ts';
import type { Io } from './verb.ts';

/** Whether the caller ignores the signal, as nohup does with SIGHUP. Node.js has reset that when it started. */
export function callerIgnores(signal: NodeJS.Signals | number, env: Io['env']): boolean {
  const number = typeof signal === 'number' ? signal : constants.signals[signal];
  const firstSignals = Number.parseInt(env['PLUMPOS_IGNORED_SIGNALS']?.slice(-8) ?? '', 16);
  return number >= 1 && number <= 32 && ((firstSignals >>> (number - 1)) & 1) === 1;
}

/** Returns the names of the functions that the caller exported with bash's `export -f`, without that of every Slurm job. */
export function exportedFunctions(env: Io['env']): string[] {
  return Object.entries(env).flatMap(([name, value = '']) => {
    const variable = name.startsWith('PLUMPOS_FUNCTION_') ? value : name;
    const found = /^BASH_FUNC_([^=]+)%%/.exec(variable)?.[1];
    return found === undefined || found === C_CONSTANTS.SLURM_BASH_FUNCTION ? [] : found;
  });
}
