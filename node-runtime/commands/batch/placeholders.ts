// The replacement strings of GNU parallel, such as {} and {/.}: finds them in a command and computes their values.
import { PlumpError } from '../../base/errors.ts';

/** What the placeholders of one job stand for. */
export interface JobInput {
  /** One byte string from each list. */
  readonly args: readonly string[];
  /** The job's number, from 1. */
  readonly seq: number;
  /** The lowest number from 1 that no other unfinished job has. Undefined leaves {%} as it is, for the job log. */
  readonly slot?: number;
}

/** Returns the words that replace a placeholder. {} has one word for each list. */
export type Placeholder = (input: JobInput) => readonly string[];

const PLACEHOLDER = /(?<!\$)\{(?:([#%])|(-?[1-9]\d*)?(\.|\/|\/\/|\/\.)?)\}/g;

const withoutExtension = (path: string) => path.replace(/\.[^/.]*$/, '');
const baseName = (path: string) => path.slice(path.lastIndexOf('/') + 1);

/** Like dirname(1). */
function directoryOf(path: string): string {
  const directory = path.replace(/[^/]*\/*$/, '').replace(/\/+$/, '');
  return directory || (path.startsWith('/') ? '/' : '.');
}

const MODIFIERS: Readonly<Record<string, (path: string) => string>> = {
  '.': withoutExtension,
  '/': baseName,
  '//': directoryOf,
  '/.': (path) => withoutExtension(baseName(path)),
};

/**
 * Splits a command into literal text and placeholders. If it has none, {} is appended.
 * @throws PlumpError PLUMP_USAGE for a Perl expression, or a position that has no list
 */
export function parsePlaceholders(command: string, lists: number): (string | Placeholder)[] {
  if (/\{-?\d*=.*=\}/s.test(command))
    throw new PlumpError('PLUMP_USAGE', 'plumpos batch: Perl expressions in {= =} are not supported');
  const parts: (string | Placeholder)[] = [];
  let end = 0;
  for (const match of command.matchAll(PLACEHOLDER)) {
    parts.push(command.slice(end, match.index), placeholderOf(match, lists));
    end = match.index + match[0].length;
  }
  return parts.length === 0 ? [`${command} `, ({ args }) => args] : [...parts, command.slice(end)];
}

function placeholderOf([text, counter, position, modifier = '']: RegExpExecArray, lists: number): Placeholder {
  if (counter === '#') return ({ seq }) => [String(seq)];
  if (counter === '%') return ({ slot }) => [String(slot ?? text)];
  const modify = MODIFIERS[modifier] ?? ((arg: string) => arg);
  if (position === undefined) return ({ args }) => args.map(modify);
  const number = Number(position);
  if (Math.abs(number) > lists)
    throw new PlumpError('PLUMP_USAGE', `plumpos batch: ${text} needs ${Math.abs(number)} lists, but got ${lists}`);
  return ({ args }) => [modify(args.at(number > 0 ? number - 1 : number) ?? '')];
}
