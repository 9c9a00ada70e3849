// Builds the command line of each job of a batch. Arguments reach the shell as variables and never as its code.
import { isUtf8 } from 'node:buffer';
import { accessSync, constants, statSync } from 'node:fs';
import path from 'node:path';
import { bytesOf, textOf } from '../../../../common/base/byte-text.ts';
import { exportedFunctions } from '../../../../common/cli/caller.ts';
import { PlumpError } from '../../../../common/base/errors.ts';
import type { Io } from '../../../../common/cli/verb.ts';
import { checkArguments } from './argument-check.ts';
import { MARKERS } from '../../../../common/shell/shell-words.ts';
import { type JobInput, markPlaceholders, type Notation, type Placeholder } from './placeholders.ts';
import { PLAIN_TEXT, SecondReadings } from './second-readings.ts';
import { type Quoting, ShellCommand, WORD_END, WORD_START } from './shell-context.ts';

export interface TemplateOptions extends Notation {
  /** With -q, the words of the command are not shell syntax. */
  readonly quote: boolean;
  /** With -N and -X, the word around {} is repeated for each argument. */
  readonly repeatsWords: boolean;
}

/** Returns the text for a marker and the backslashes before it. */
type Replacer = (values: readonly string[], marker: string, backslashes: string) => string;

/** Text without these characters means the same with and without a shell. */
const SHELL_SYNTAX = /[^\w@%+=:,./ -]/;
const MARKER = `(\\\\*)(${MARKERS.source})`;
const MARKER_OR_WORD = new RegExp(`${MARKER}|${WORD_START}([^${WORD_END}]*)${WORD_END}`, 'g');
/** An upper bound for the text that assigns one variable and expands it. */
const BYTES_PER_VARIABLE = 48;

/** The text before and after a variable that makes it one word. */
const QUOTES: Readonly<Record<Quoting, readonly [string, string]>> = {
  words: ['"', '"'],
  word: ['"', '"'],
  range: ['"', '"'],
  double: ['', ''],
  single: [`'"`, `"'`],
  ansi: [`'"`, `"$'`],
};

/** What a batch needs to know about the commands of its jobs. */
export type Commands = Pick<CommandTemplate, keyof CommandTemplate>;

/** The command of a batch. As in GNU parallel, its words are joined by spaces and may contain shell syntax. */
export class CommandTemplate {
  readonly #placeholders: ReadonlyMap<string, Placeholder>;
  readonly #command: ShellCommand;
  readonly #readings: SecondReadings;
  readonly #text: string;
  readonly #script: string;
  /** The program and its arguments, if the command needs no shell. */
  readonly #words: readonly string[] | undefined;
  /** The placeholders whose second value would become a word after the script that contains the first. */
  readonly #singleValued: readonly Placeholder[];
  readonly #shell: string;
  readonly #prefix: string;

  /** @param words byte strings @throws PlumpError PLUMP_USAGE if the command is invalid */
  constructor(words: readonly string[], options: TemplateOptions, env: Io['env']) {
    if (!words.every(isText)) throw new PlumpError('PLUMP_USAGE', 'plumpos batch: the command is not valid UTF-8');
    const separator = options.quote ? '\0' : ' ';
    const { marked, placeholders } = markPlaceholders(words.join(separator), separator, options);
    const split = marked.split(separator).filter((word) => options.quote || word !== '');
    const repeats = (marker: string) => options.repeatsWords && placeholders.get(marker)?.position === 'all';
    const isPlain =
      (options.quote || !SHELL_SYNTAX.test(marked.replace(MARKERS, ''))) && isProgram(split[0] ?? '', env);
    const enclosed = (word: string) => (word.match(MARKERS)?.some(repeats) ? `${WORD_START}${word}${WORD_END}` : word);
    this.#placeholders = placeholders;
    const command = options.quote ? split.map(quotedAroundMarkers).join(' ') : marked;
    this.#command = new ShellCommand(command, repeats);
    this.#readings = new SecondReadings(command, this.#command);
    this.#text = this.#command.text;
    this.#script = this.#command.script();
    this.#words = isPlain ? split.map(enclosed) : undefined;
    const splits = (marker: string) =>
      isPlain || repeats(marker) || this.#command.contexts.get(marker)?.quoting === 'words';
    this.#singleValued = [...this.#readings.inScriptWord]
      .filter(splits)
      .flatMap((marker) => placeholders.get(marker) ?? []);
    this.#shell = shellOf(env);
    // The function of an outer batch may still use the variables that it exported.
    for (this.#prefix = '_plumpos'; env[`${this.#prefix}1`] !== undefined; ) this.#prefix += '_';
  }

  get placeholders(): readonly Placeholder[] {
    return [...this.#placeholders.values()];
  }

  /** The highest position that the command uses, as 3 for {3} or {-3}, or 0. */
  get highestPosition(): number {
    return Math.max(0, ...this.placeholders.map(({ position }) => Math.abs(Number(position) || 0)));
  }

  /** The size of the command without arguments. */
  get baseBytes(): number {
    return this.#script.length;
  }

  /** Returns an upper bound for what these arguments add to the size of a command. */
  bytesFor(args: readonly string[]): number {
    const repeated = [...this.#script.matchAll(MARKER_OR_WORD)].reduce((sum, [text]) => sum + text.length, 0);
    const sizeOf = (arg: string) =>
      (isText(arg) ? arg.length : 4 * arg.length + BYTES_PER_VARIABLE) + BYTES_PER_VARIABLE;
    const uses = [...this.#placeholders.keys()].flatMap((marker) =>
      args.flatMap((arg) => this.#readings.quoted(marker, [arg])),
    );
    return uses.reduce((sum, value) => sum + sizeOf(value), args.length * repeated);
  }

  /** Returns the command as a byte string, quoted as GNU parallel shows it. It is for display and is never run. */
  text({ args, seq }: JobInput): string {
    return this.#expand(this.#text, { args, seq }, ' ', (values, _, before) => before + values.map(quoted).join(' '));
  }

  /** @throws PlumpError PLUMP_INPUT if a shell would evaluate, split or ignore one of the job's arguments */
  check({ args, seq }: JobInput): void {
    checkArguments({ args, seq, slot: 1 }, this.#placeholders, this.#readings);
    if (this.#singleValued.some(({ values }) => values({ args, seq, slot: 1 }).length > 1))
      throw new PlumpError('PLUMP_INPUT', `job ${seq}: the script in the command would get only its first argument`, {
        hint: `pass the arguments after the script, as in -q sh -c 'gzip "$@"' sh {}`,
      });
  }

  /** Returns the program and its arguments. A plain command needs no shell, so home and `ps` see the real program. */
  argv(input: JobInput): string[] {
    const words = input.args.every(isText) ? this.#words : undefined;
    return (words?.flatMap((word) => this.#plainWords(word, input)) ?? this.#shellWords(input)).map(textOf);
  }

  #plainWords(word: string, input: JobInput): string[] {
    let count = 0;
    const text = this.#expand(word, input, '\0', (values, marker, backslashes) => {
      count += values.length;
      return backslashes + this.#readings.quoted(marker, values).join('\0');
    });
    // A position that the job lacks gives no word, but an empty argument does.
    return text === '' && word !== '' && count === 0 ? [] : text.split('\0');
  }

  /**
   * The arguments are the shell's parameters, so that home sees the files among them. The script moves them into
   * variables, because `set`, `shift`, functions and sourced scripts use the parameters for themselves.
   */
  #shellWords(input: JobInput): string[] {
    const parameters: string[] = [];
    const template = this.#command.script((word) => this.#hasSpecialText(word, input));
    const script = this.#expand(template, input, ' ', (raw, marker, backslashes) => {
      const values = this.#readings.quoted(marker, raw);
      const quoting = this.#command.contexts.get(marker)?.quoting ?? 'words';
      const [open, close] = QUOTES[quoting];
      const variable = (value: string) => `${open}\${${this.#prefix}${parameters.push(value)}}${close}`;
      const before = withoutEscape(backslashes, quoting);
      if (quoting === 'words') return before + values.map(variable).join(' ');
      const value = values.join(' ');
      return before + (quoting === 'range' && /^-?\w+$/.test(value) ? value : variable(value));
    });
    const names = parameters.map((_, at) => `${this.#prefix}${at + 1}`);
    const assignments = parameters.map((value, at) => assignment(names[at] ?? '', at + 1, value));
    const exports = this.#command.hasFunction && names.length > 0 ? `export ${names.join(' ')}; ` : '';
    return [this.#shell, '-c', `${assignments.join('')}${exports}set --; ${script}`, 'sh', ...parameters];
  }

  /** Whether an argument with special characters can be part of this word. */
  #hasSpecialText(word: string, input: JobInput): boolean {
    const values = [...this.#readings.flows.markersIn(word)].flatMap(
      (marker) => this.#placeholders.get(marker)?.values(input) ?? [],
    );
    return !PLAIN_TEXT.test(values.join(' '));
  }

  /** @param only the index of the argument for which a repeated word is being expanded */
  #expand(text: string, input: JobInput, separator: string, replace: Replacer, only?: number): string {
    return text.replace(MARKER_OR_WORD, (_, backslashes: string, marker: string, word: string | undefined) => {
      if (word !== undefined) {
        const copies = Array.from({ length: Math.max(1, input.args.length) }, (__, index) => index);
        return copies.map((index) => this.#expand(word, input, separator, replace, index)).join(separator);
      }
      const { position, values } = this.#placeholders.get(marker) as Placeholder;
      const args = only !== undefined && position === 'all' ? input.args.slice(only, only + 1) : input.args;
      return replace(values({ ...input, args }), marker, backslashes);
    });
  }
}

/** A backslash before a placeholder must not escape the first character of its replacement. */
function withoutEscape(backslashes: string, quoting: Quoting): string {
  if (backslashes.length % 2 === 0 || quoting === 'single') return backslashes;
  return quoting === 'double' || quoting === 'ansi' ? `${backslashes}\\` : backslashes.slice(1);
}

/** Node.js passes only UTF-8 to a program, so the shell must build other arguments itself. */
function assignment(name: string, position: number, value: string): string {
  if (isText(value)) return `${name}=\${${position}}; `;
  const octal = [...Buffer.from(value, 'latin1')].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
  // The x keeps command substitution from removing trailing newlines.
  return `${name}=$(printf '${octal}x'); ${name}=\${${name}%x}; `;
}

function isText(bytes: string): boolean {
  return isUtf8(Buffer.from(bytes, 'latin1'));
}

function quoted(value: string): string {
  if (/^[\w.+/-]+$/.test(value)) return value;
  return `'${value.replace(/'+/g, `'"$&"'`)}'`.replace(/^''(?=.)|(?<=.)''$/gs, '');
}

function quotedAroundMarkers(word: string): string {
  return word === '' ? "''" : word.replace(new RegExp(`(?:(?!${MARKERS.source}).)+`, 'gs'), quoted);
}

/** Only bash can call the functions that it exported, even if SHELL names another shell, as under cron. */
export function shellOf(env: Io['env']): string {
  if (env['SHELL']?.endsWith('/bash') === true) return bytesOf(env['SHELL']);
  return exportedFunctions(env).length > 0 ? 'bash' : '/bin/sh';
}

/** Whether the word names a file to execute, rather than a builtin, an assignment or a function that bash exported. */
function isProgram(word: string, env: Io['env']): boolean {
  if (word.includes('=') || exportedFunctions(env).includes(word)) return false;
  return (
    word.includes('/') || (env['PATH'] ?? '').split(':').some((directory) => canExecute(path.join(directory, word)))
  );
}

function canExecute(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}
