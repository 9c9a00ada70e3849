// The two ways in which squeue and sinfo are told their columns: `%[[.]SIZE]LETTER`, and `NAME[:[.]SIZE]` in a list.
import { withoutControls } from '../../../common/base/controls.ts';
import { listOf, usage } from './getopt.ts';

/** By their letters, or by their names if they have none: the heading, the value and the names. */
export type Fields<Row> = Readonly<
  Record<string, readonly [heading: string, value: (row: Row) => string | number, ...names: string[]]>
>;

export interface Column<Row> {
  readonly heading: string;
  readonly value: (row: Row) => string | number;
  /** 0 takes the value as it is. */
  readonly size: number;
  readonly isRight: boolean;
  readonly suffix: string;
}

export interface Format<Row> {
  readonly prefix: string;
  readonly columns: readonly Column<Row>[];
}

const DEFAULT_SIZE = 20;

/** @throws PlumpError PLUMP_USAGE */
export function letterFormat<Row>(fields: Fields<Row>, text: string): Format<Row> {
  const [prefix = '', ...specifications] = text.split('%');
  const columns = specifications.map((specification) => {
    const [, dot, digits, letter = '', suffix = ''] = /^(\.?)(\d{0,4})(.?)(.*)$/s.exec(specification) ?? [];
    const [heading, value] = fields[letter] ?? [];
    if (heading === undefined || value === undefined)
      throw usage(`Invalid job format specification: %${specification}; --help lists the fields`);
    return { heading, value, size: Number(digits), isRight: dot !== '', suffix };
  });
  return { prefix, columns };
}

/** @throws PlumpError PLUMP_USAGE */
export function nameFormat<Row>(fields: Fields<Row>, text: string): Format<Row> {
  const columns = (listOf(text) ?? []).map((item) => {
    const [, typed = '', dot = '', digits, suffix = ''] = /^(\w+)(?::(\.?)(\d{0,4})(.*))?$/s.exec(item) ?? [];
    const isNamed = ([, , ...names]: Fields<Row>[string]) =>
      names.some((name) => name.toLowerCase() === typed.toLowerCase());
    const [heading, value] = Object.values(fields).find(isNamed) ?? [];
    if (heading === undefined || value === undefined)
      throw usage(`Invalid job format specification: ${item}; --help lists the fields`);
    return { heading, value, size: Number(digits ?? DEFAULT_SIZE), isRight: dot !== '', suffix };
  });
  return { prefix: '', columns };
}

export function lettersOf<Row>(fields: Fields<Row>): string {
  return Object.keys(fields)
    .flatMap((key) => (key.length === 1 ? `%${key}` : []))
    .join(' ');
}

export function namesOf<Row>(fields: Fields<Row>): string {
  return Object.values(fields)
    .flatMap((field) => field.slice(2))
    .join(' ');
}

/** Formats a row, or without one the headings. */
export function formatLine<Row>({ prefix, columns }: Format<Row>, row: Row | undefined): string {
  const cells = columns.map(({ heading, value, size, isRight, suffix }) => {
    const whole = withoutControls(row === undefined ? heading : `${value(row)}`, '?');
    const text = whole.slice(0, size || undefined);
    return `${isRight ? text.padStart(size) : text.padEnd(size)}${suffix}`;
  });
  return `${prefix}${cells.join('')}\n`;
}
