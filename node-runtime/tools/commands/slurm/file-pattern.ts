// The names of a Slurm job's stdin, stdout and stderr.
import path from 'node:path';
import { homeName } from './home-name.ts';
import type { Task } from './tasks.ts';

export type NamedTask = Pick<Task, 'id' | 'number' | 'arrayIndex' | 'definition'>;

/** The value of %a outside an array, as in Slurm. */
const NO_INDEX = 4_294_967_294;
const MAX_PADDING = 10;

export function filePath(pattern: string, task: NamedTask): string {
  return path.resolve(task.definition.directory, fileName(pattern, task));
}

/** Replaces the symbols of Slurm's "filename pattern". A backslash turns all of them off. */
export function fileName(pattern: string, { id, number, arrayIndex, definition }: NamedTask): string {
  if (pattern.includes('\\')) return pattern.replaceAll('\\', '');
  const index = arrayIndex ?? NO_INDEX;
  const values: Readonly<Record<string, string | number>> = {
    '%': '%',
    A: number,
    a: index,
    b: index % 10,
    J: id,
    j: id,
    n: 0,
    t: 0,
    s: 'batch',
    N: homeName(),
    u: definition.user,
    x: definition.name,
  };
  return pattern.replace(/%(\d*)(.)/g, (all, digits: string, letter: string) => {
    const value = values[letter] ?? all;
    return typeof value === 'number' ? `${value}`.padStart(Math.min(MAX_PADDING, Number(digits)), '0') : value;
  });
}
