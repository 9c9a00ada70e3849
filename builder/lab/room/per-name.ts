// Parses options whose value can differ per machine, such as `--memory n2=384`.

import { PlumpError } from '#runtime/common/base/errors.ts';

export type PerName<T> = (name: string) => T | undefined;

/**
 * Parses a repeatable option that takes `VALUE` (for all machines) or `NAME=VALUE` (for one). A named value overrides
 * the general one, and a later value overrides an earlier one.
 * @throws PlumpError PLUMP_USAGE for a value that `read` rejects.
 */
export function perName<T>(option: string, args: readonly string[], read: (text: string) => T | undefined): PerName<T> {
  const values = new Map<string, T>();
  for (const arg of args) {
    const [, name = '', text = ''] = /^(?:([a-z][a-z0-9]*)=)?(.*)$/s.exec(arg) ?? [];
    const value = read(text);
    if (value === undefined)
      throw new PlumpError('PLUMP_USAGE', `--${option} ${arg}: '${text}' is not a valid value`, {
        hint: 'plumpos lab up --help',
      });
    values.set(name, value);
  }
  return (name) => values.get(name) ?? values.get('');
}

/** Returns the machine names that occur in `NAME=VALUE` arguments. */
export function namesIn(args: readonly string[]): string[] {
  return args.flatMap((arg) => /^([a-z][a-z0-9]*)=/.exec(arg)?.[1] ?? []);
}

/** Returns a parser for whole numbers within inclusive bounds. */
export function wholeNumber(min: number, max = Infinity): (text: string) => number | undefined {
  const fits = (value: number) => value >= min && value <= max;
  return (text) => (/^\d+$/.test(text) && fits(Number(text)) ? Number(text) : undefined);
}

/** Parses a fraction in (0, 1]. */
export function fraction(text: string): number | undefined {
  const value = Number(text);
  return text !== '' && value > 0 && value <= 1 ? value : undefined;
}

/** Parses a percentage from 0 up to but excluding 100, such as 1 or 0.5%. */
export function percentage(text: string): number | undefined {
  return /^\d\d?(\.\d+)?%?$/.test(text) ? Number.parseFloat(text) : undefined;
}
