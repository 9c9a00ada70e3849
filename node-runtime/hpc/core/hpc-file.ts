// The description of one file in /run/hpc, and parsers for the values that can be written to it.
import { PlumpError } from '../../base/errors.ts';

/** The desired state of a file. */
export interface HpcFile {
  /** Relative to /run/hpc. */
  readonly path: string;
  readonly text: string;
  /** The UID that may write the file. Without it the file is read-only. */
  readonly owner?: number;
}

/** Returns the files of one directory, one for each value. */
export function filesIn(folder: string, values: Readonly<Record<string, string | number>>, owner?: number): HpcFile[] {
  return Object.keys(values).map((name) => {
    const path = `${folder}/${name}`;
    const text = values[name] === '' ? '' : `${values[name]}\n`;
    return owner === undefined ? { path, text } : { path, text, owner };
  });
}

/** Parses 0 or 1. @throws PlumpError PLUMP_USAGE */
export function switchOf(word: string): boolean {
  if (word === '0' || word === '1') return word === '1';
  throw new PlumpError('PLUMP_USAGE', `'${word.slice(0, 40)}' is neither 0 nor 1`);
}

/** Parses a whole number. @throws PlumpError PLUMP_USAGE */
export function wholeOf(word: string): number {
  if (/^\d{1,9}$/.test(word)) return Number(word);
  throw new PlumpError('PLUMP_USAGE', `'${word.slice(0, 40)}' is not a whole number`);
}
