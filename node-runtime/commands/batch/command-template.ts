// Builds the command line of each job of a batch. Arguments reach the shell as parameters and never as its code.
import { isUtf8 } from 'node:buffer';
import { accessSync, constants, statSync } from 'node:fs';
import path from 'node:path';
import { textOf } from '../../base/byte-text.ts';
import { exportedFunctions } from '../../base/caller.ts';
import { PlumpError } from '../../base/errors.ts';
import type { Io } from '../../base/verb.ts';
import { type JobInput, parsePlaceholders, type Placeholder } from './placeholders.ts';
import { ShellContext } from './shell-context.ts';

/** Text without these characters means the same with and without a shell. */
const SHELL_SYNTAX = /[^\w@%+=:,./ -]/;
/** After these constructs the positional parameters may no longer be the arguments. */
const CHANGES_PARAMETERS = /\(\s*\)|\b(set|shift|function)\b/;

/** The command of a batch. As in GNU parallel, its words are joined by spaces and may contain shell syntax. */
export class CommandTemplate {
  readonly #parts: readonly (string | Placeholder)[];
  readonly #shell: string;
  readonly #isPlain: boolean;
  readonly #changesParameters: boolean;

  /** @param words byte strings @throws PlumpError PLUMP_USAGE if the command is invalid */
  constructor(words: readonly string[], lists: number, env: Io['env']) {
    const command = words.join(' ');
    if (!isText(command)) throw new PlumpError('PLUMP_USAGE', 'plumpos batch: the command is not valid UTF-8');
    this.#parts = parsePlaceholders(command, lists);
    this.#shell =
      env['SHELL']?.endsWith('/bash') === true ? env['SHELL'] : exportedFunctions(env).length > 0 ? 'bash' : '/bin/sh';
    const literal = this.#parts.map((part) => (typeof part === 'string' ? part : '.')).join('');
    this.#isPlain = !SHELL_SYNTAX.test(literal) && isProgram(command.trim().split(' ')[0] ?? '', env);
    this.#changesParameters = CHANGES_PARAMETERS.test(literal);
  }

  /** Returns the command as a byte string, quoted as GNU parallel shows it. It is for display and is never run. */
  text({ args, seq }: JobInput): string {
    return this.#parts
      .map((part) => (typeof part === 'string' ? part : part({ args, seq }).map(quoted).join(' ')))
      .join('');
  }

  /** Returns the program and its arguments. A plain command needs no shell, so home and `ps` see the real program. */
  argv(input: JobInput): string[] {
    const allText = input.args.every(isText);
    return (this.#isPlain && allText ? this.#words(input) : this.#script(input, !allText)).map(textOf);
  }

  #words(input: JobInput): string[] {
    const words: (string | undefined)[] = [undefined];
    for (const part of this.#parts) {
      const pieces = typeof part === 'string' ? part.split(' ').map((piece) => piece || undefined) : part(input);
      const [first, ...rest] = pieces;
      if (first !== undefined) words.push((words.pop() ?? '') + first);
      words.push(...rest);
    }
    return words.filter((word) => word !== undefined);
  }

  /** @param hasRawBytes Node.js passes only UTF-8 to a program, so the shell must build other arguments itself */
  #script(input: JobInput, hasRawBytes: boolean): string[] {
    const context = new ShellContext();
    const values: string[] = [];
    const prefix = hasRawBytes || this.#changesParameters ? '_plumpos' : '';
    const pieces = this.#parts.map((part) => {
      if (typeof part !== 'string')
        return part(input)
          .map((value) => context.expand(`${prefix}${values.push(value)}`))
          .join(' ');
      context.read(part);
      return part;
    });
    const assignments = prefix === '' ? [] : values.map((value, at) => assignment(prefix, at + 1, value));
    const shell = Buffer.from(this.#shell).toString('latin1');
    return [shell, '-c', [...assignments, ...pieces].join(''), 'sh', ...values];
  }
}

function assignment(prefix: string, position: number, value: string): string {
  const name = `${prefix}${position}`;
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
