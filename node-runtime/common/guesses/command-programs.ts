// Finds the programs and scripts in a command. Otherwise a sweep would mix the results of two versions without a notice.
import { INTERPRETER_COMMANDS } from './programs.ts';
import { callsIn } from '../shell/syntax-tree.ts';

const INTERPRETER = new RegExp(`(?:^|/)(?:\\.|source|${INTERPRETER_COMMANDS.join('|')})[\\d.]*$`);
const SCRIPT_NAME = /\.(?:sh|py|pl|rb|js|php|lua|jl|R|m|awk|jar)$/;

export interface ProgramWord {
  readonly word: string;
  /** A `command` is searched in PATH. An `argument` is a program only if it is executable, as after `timeout 5`. */
  readonly role: 'command' | 'script' | 'argument';
}

/** Covers here-documents, the list of a loop, and the words of -q, which need not be valid shell text. */
function splitByPatterns(command: string): string[][] {
  const simpleCommands = command.replace(/[<>]+&?\s*[^\s;&|()]+/g, ' ').split(/[;&|()`\n]/);
  return simpleCommands.map((simple) => simple.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? []);
}

/** Options, assignments and the targets of redirections are left out. */
export function programWords(command: string): ProgramWord[] {
  const calls = callsIn(command)?.map(({ name, args }) => [name, ...args].map(({ text }) => text)) ?? [];
  return [...calls, ...splitByPatterns(command)].flatMap((quoted) => {
    const words = quoted.map((word) => word.replace(/["']/g, '')).filter((word) => !/^(?:-|\w+=)/.test(word));
    return words.map((word, index): ProgramWord => {
      const isScript = SCRIPT_NAME.test(word) || INTERPRETER.test(words[index - 1] ?? '');
      return { word, role: index === 0 ? 'command' : isScript ? 'script' : 'argument' };
    });
  });
}
