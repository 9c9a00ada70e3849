// The replacement strings of GNU parallel, such as {} and {/.}: finds them in a command and computes their values.
import { textOf } from '../../../../common/base/byte-text.ts';
import { withoutControls } from '../../../../common/base/controls.ts';
import { PlumpError } from '../../../../common/base/errors.ts';
import { TITLE_HINT } from '../input/columns.ts';

/** What the placeholders of one job stand for. */
export interface JobInput {
  /** Byte strings. */
  readonly args: readonly string[];
  /** The job's number, from 1. */
  readonly seq: number;
  /** The lowest number from 1 that no other unfinished job has. Undefined leaves {%} as it is, for the job log. */
  readonly slot?: number;
}

export interface Placeholder {
  /** As it was typed. */
  readonly text: string;
  /** The number of the argument that it stands for, `all` as for {}, or `none` as for {#}. */
  readonly position: number | 'all' | 'none';
  /** Returns the words that replace it. A position that the job lacks gives none. */
  values(input: JobInput): readonly string[];
}

export interface Notation {
  /** What -I puts in the place of {}. */
  readonly replace: string | undefined;
  /** The names of the columns, with --header. */
  readonly names: readonly string[] | undefined;
  /** The highest position that a job can have. */
  readonly maxPosition: number;
  /** Whether a command without placeholders gets its arguments appended. */
  readonly appends: boolean;
}

const FIRST_MARKER = 0x3400;
const WORD_IN_BRACES = /(?<!\$)\{([A-Za-z_\x80-\xff][\w\x80-\xff -]*)[./]{0,2}\}/g;

const withoutExtension = (path: string) => path.replace(/\.[^/.]*$/, '');
const baseName = (path: string) => path.slice(path.lastIndexOf('/') + 1);
const escaped = (text: string) => text.replace(/\W/g, '\\$&');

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
 * Replaces each placeholder in a command by a marker.
 * @param separator the text between two words of the command
 * @throws PlumpError PLUMP_USAGE for a Perl expression, or a position or name that does not exist
 */
export function markPlaceholders(
  command: string,
  separator: string,
  notation: Notation,
): { marked: string; placeholders: ReadonlyMap<string, Placeholder> } {
  if (/\{-?\d*=.*=\}/s.test(command)) throw usage('Perl expressions in {= =} are not supported');
  const placeholders = new Map<string, Placeholder>();
  const mark = (placeholder: Placeholder) => {
    const marker = String.fromCharCode(FIRST_MARKER + placeholders.size);
    placeholders.set(marker, placeholder);
    return marker;
  };
  const marked = withHeaderCase(command, notation.names).replace(
    patternOf(notation),
    (text: string, counter?: string, column?: string, modifier?: string) =>
      mark(counter === undefined ? argumentOf(text, column, modifier, notation) : counterOf(text, counter)),
  );
  checkNames(marked, [...placeholders.values()], notation.names);
  if (placeholders.size > 0 || !notation.appends) return { marked, placeholders };
  // After a final newline, the argument would be a command of its own.
  const last = separator === ' ' ? marked.replace(/\n[ \t\n]*$/, '') : marked;
  return { marked: `${last}${separator}${mark(argumentOf('{}', undefined, undefined, notation))}`, placeholders };
}

/** Whether jobs with different arguments can have one command, because it lacks an argument or a part of one. */
export function omitsArguments(placeholders: readonly Placeholder[], { maxPosition }: Notation): boolean {
  const whole = new Set(placeholders.flatMap(({ text, position }) => (/[./]\}$/.test(text) ? [] : position)));
  return !whole.has('all') && [...whole].filter((position) => Number(position) > 0).length < maxPosition;
}

/** Returns the names from the header that the placeholders spell out. */
export function usedNames(placeholders: readonly Placeholder[], names: readonly string[] = []): string[] {
  return placeholders.flatMap(({ text, position }) => {
    const name = names[Number(position) - 1];
    return name && text.startsWith(`{${name}`) ? name : [];
  });
}

/** Gives {seed} the case of the header's `Seed`, unless two columns fit, or single quotes may mean it for a program. */
function withHeaderCase(command: string, names: readonly string[] = []): string {
  const folded = (name: string) => textOf(name).toLowerCase();
  return command.replace(/(?<=(?<!\$)\{)[^{}]+?(?=[./]{0,2}\})/g, (word, index: number) => {
    const [name = word, other] = names.filter((each) => folded(each) === folded(word));
    return other !== undefined || isInSingleQuotes(command, index) ? word : name;
  });
}

function isInSingleQuotes(command: string, index: number): boolean {
  return command.slice(0, index).split("'").length % 2 === 0;
}

/** As in GNU parallel, -I turns off {} and {1}, but not {.} and {1.}. `${1}` belongs to the shell. */
function patternOf({ replace, names = [] }: Notation): RegExp {
  const columns = [...names.filter((name) => name !== '').map(escaped), '-?[1-9]\\d*'].join('|');
  const braces = `\\{(?:([#%])|(${columns})?(\\.|/|//|/\\.)?)\\}`;
  const isOwn = replace !== undefined && replace !== '{}';
  return new RegExp(`(?<!\\$)(?:${isOwn ? `${escaped(replace)}|(?!\\{-?\\d*\\})` : ''}${braces})`, 'g');
}

function counterOf(text: string, counter: string): Placeholder {
  return { text, position: 'none', values: ({ seq, slot }) => [String(counter === '#' ? seq : (slot ?? text))] };
}

function argumentOf(
  text: string,
  column: string | undefined,
  modifier: string | undefined,
  notation: Notation,
): Placeholder {
  const { names = [], maxPosition } = notation;
  const modify = MODIFIERS[modifier ?? ''] ?? ((arg: string) => arg);
  if (column === undefined) return { text, position: 'all', values: ({ args }) => args.map(modify) };
  if (names.indexOf(column) !== names.lastIndexOf(column))
    throw usage(`several columns have the name in ${textOf(text)}`);
  const position = names.indexOf(column) + 1 || Number(column);
  if (Math.abs(position) > maxPosition) {
    const lists = notation.names === undefined ? 'lists' : 'columns';
    throw usage(`${text} needs ${Math.abs(position)} ${lists}, but got ${maxPosition}`);
  }
  if (position > names.findLastIndex((name) => name !== '') + 1 && position <= names.length)
    throw new PlumpError('PLUMP_USAGE', `plumpos batch: the header has no name for ${text}`, {
      hint: `name that column; ${TITLE_HINT}`,
    });
  const values = ({ args }: JobInput) => {
    const arg = args.at(position > 0 ? position - 1 : position);
    return arg === undefined ? [] : [modify(arg)];
  };
  return { text, position, values };
}

/**
 * A word in braces that the header lacks is a mistake. Only after an opening single quote, as in awk '{print}', may it
 * be meant for the program, provided that the command uses some column and none has that name in another spelling.
 */
function checkNames(marked: string, placeholders: readonly Placeholder[], names: Notation['names']): void {
  if (names === undefined) return;
  const letters = (name: string) => name.toLowerCase().replace(/[^a-z\d]/g, '');
  const usesColumns = placeholders.some(({ position }) => position !== 'none');
  for (const { 0: text, 1: word = '', index } of marked.matchAll(WORD_IN_BRACES)) {
    const isMisspelt = names.some((name) => letters(name) === letters(word));
    if (isInSingleQuotes(marked, index) && usesColumns && !isMisspelt) continue;
    const header = withoutControls(textOf(names.map((name) => `{${name}}`).join(' '))).slice(0, 200);
    const cure = /[,;]/.test(names.join('')) && names.length === 1 ? '--csv splits it into columns' : TITLE_HINT;
    const hint = `the first line gives ${header}; ${isMisspelt ? 'spell the name exactly so' : cure}`;
    throw new PlumpError('PLUMP_USAGE', `plumpos batch: ${textOf(text)} is not the name of a column`, { hint });
  }
}

function usage(problem: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos batch: ${problem}`);
}
