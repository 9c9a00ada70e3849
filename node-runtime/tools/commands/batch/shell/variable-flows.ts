// Follows the arguments of a job through the variables and functions of its command.
import type { SyntaxNode } from 'unbash';
import { COMPUTED, MARKERS, type ShellWord } from '../../../../common/shell/shell-words.ts';

/** An assignment to this name may change any variable. */
const ANY_NAME = '*';
const VARIABLES = /\$\{?([A-Za-z_]\w*)/g;
/** The parameters, indirection, stdin, and the variables that the shell fills from other commands. */
const UNTRACKED =
  /\$\{?([\d@*]|(_|REPLY|MAPFILE|OPTARG|BASH_(REMATCH|COMMAND|ARGV))\b)|\$\{!|[(`]\s*cat[\s-]*[)`]|\/dev\/stdin/;
const DECLARATIONS = new Set(['declare', 'typeset', 'local', 'readonly', 'export']);
const READERS = new Set(['read', 'mapfile', 'readarray', 'getopts']);

export interface Flow {
  readonly name: string;
  /** The shell text that gives the value. */
  readonly text: string;
}

/** The analysis ignores the order and the scope of assignments, so it errs towards finding a flow. */
export class VariableFlows {
  readonly variables: Flow[] = [];
  readonly #functions: Flow[] = [];
  readonly #command: string;

  /** @param command the whole command, with markers */
  constructor(command: string) {
    this.#command = command;
  }

  addNode(node: SyntaxNode, text: string): void {
    if (node.type === 'Assignment') this.variables.push({ name: node.name, text });
    if (node.type === 'ParameterExpansion' && node.operation?.operator.endsWith('=') === true)
      this.variables.push({ name: node.parameter, text });
    if (node.type === 'For' || node.type === 'Select')
      this.variables.push({ name: node.name.value, text: node.wordlist?.map((word) => word.text).join(' ') ?? '$@' });
    if (node.type === 'Function') this.#functions.push({ name: node.name.value, text });
  }

  /** Adds what a builtin, or a program such as env, assigns. */
  addCommand(program: string, args: readonly ShellWord[]): void {
    const add = (name: string, text: string) => this.variables.push({ name, text });
    const all = args.map(({ text }) => text).join(' ');
    if (program === 'cd' || program === 'pushd') {
      for (const name of ['PWD', 'OLDPWD', 'DIRSTACK']) add(name, all);
      this.#functions.push({ name: 'pwd', text: all });
    }
    if (program === 'printf' && all.startsWith('-v')) add(/^-v[ "']*(\w+)/.exec(all)?.[1] ?? ANY_NAME, all);
    for (const { value, text } of args) {
      const name = value.startsWith(COMPUTED) ? undefined : /^\w+/.exec(value)?.[0];
      if (READERS.has(program) && name !== undefined) add(name, this.#command);
      else if (DECLARATIONS.has(program) && /^-\w*n/.test(value)) add(ANY_NAME, this.#command);
      else if (DECLARATIONS.has(program)) add(name ?? ANY_NAME, text);
      else if (/^(env|sudo)$/.test(program) && name !== undefined && value.startsWith(`${name}=`)) add(name, text);
    }
  }

  /** Returns the markers whose values can be part of what this shell text expands to. */
  markersIn(text: string): Set<string> {
    const texts = new Set([text]);
    // The loop also visits the texts that it adds.
    for (const each of texts) {
      if (UNTRACKED.test(each)) return new Set(this.#command.match(MARKERS));
      const names = new Set([...each.matchAll(VARIABLES)].flatMap(([, name]) => [name, ANY_NAME]));
      const words = new Set(each.split(/[\s;&|()`"']+/));
      for (const flow of this.variables) if (names.has(flow.name)) texts.add(flow.text);
      for (const flow of this.#functions) if (words.has(flow.name)) texts.add(flow.text);
    }
    return new Set([...texts].join('').match(MARKERS));
  }
}
