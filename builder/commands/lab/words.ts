// Validates the positional arguments of the lab commands.

import { PlumpError } from '#runtime/common/base/errors.ts';

/** Parses a count. @throws PlumpError PLUMP_USAGE */
export function parseCount(arg: string, what: string): number {
  if (/^\d{1,4}$/.test(arg)) return Number(arg);
  throw new PlumpError('PLUMP_USAGE', `${what} takes a whole number, not '${arg}'`);
}

/** Returns the machine names. @throws PlumpError PLUMP_USAGE if there are none. */
export function requireNames(names: readonly string[], verb: string): readonly string[] {
  if (names.length > 0) return names;
  throw new PlumpError('PLUMP_USAGE', `lab ${verb} needs the name of a machine`, {
    hint: 'plumpos lab list shows them',
  });
}
