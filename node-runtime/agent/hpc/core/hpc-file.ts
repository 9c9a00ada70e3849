// The description of one file in /run/hpc, and parsers for the values that can be written to it.
import { PlumpError } from '../../../common/base/errors.ts';

/** The desired state of a file. */
export interface HpcFile {
  /** Relative to /run/hpc. */
  readonly path: string;
  readonly text: string;
  /** The UID that may write the file. Without it the file is read-only. */
  readonly owner?: number;
  /** Only its owner and root can read it. */
  readonly isPrivate?: boolean;
}

/** Returns the files of one directory, one for each value. */
export function filesIn(
  directory: string,
  values: Readonly<Record<string, string | number>>,
  owner?: number,
): HpcFile[] {
  return Object.keys(values).map((name) => {
    const path = `${directory}/${name}`;
    const text = values[name] === '' ? '' : `${values[name]}\n`;
    return owner === undefined ? { path, text } : { path, text, owner };
  });
}

/** Parses 0 or 1. @throws PlumpError PLUMP_USAGE */
export function parseSwitch(value: string): boolean {
  if (value === '0' || value === '1') return value === '1';
  throw new PlumpError('PLUMP_USAGE', `'${value.slice(0, 40)}' is neither 0 nor 1`);
}

/** Parses a whole number. @throws PlumpError PLUMP_USAGE */
export function parseWholeNumber(value: string): number {
  if (/^\d{1,9}$/.test(value)) return Number(value);
  throw new PlumpError('PLUMP_USAGE', `'${value.slice(0, 40)}' is not a whole number`);
}
