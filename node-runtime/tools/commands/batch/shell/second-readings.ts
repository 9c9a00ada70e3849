// Finds where a shell reads the text of an argument again, as with eval, trap and sh -c. The argument is quoted where the
// script is known and its place there is plain. Anywhere else in such text, it must have no special characters.
import { type Command, type Redirection, type SyntaxNode } from 'unbash';
import { PlumpError } from '../../../../common/base/errors.ts';
import { commandWords, type Place, walkScript } from '../../../../common/shell/syntax-tree.ts';
import { readCommand, type Reader } from '../../../../common/shell/script-runners.ts';
import { type Context, type Quoting, ShellCommand } from './shell-context.ts';
import { MARKERS, ONE_MARKER, type ShellWord, shellWord } from '../../../../common/shell/shell-words.ts';
import { VariableFlows } from './variable-flows.ts';

interface Scope {
  /** The text that the positions of the nodes refer to. */
  readonly source: string;
  /** How many shells have read the text before. */
  readonly depth: number;
  /** The builtin or program that runs the text. */
  readonly program: string;
  /** Is called when a shell runs its stdin. */
  readonly stdin: Reader['stdin'];
}

/** Text of these characters is the same single word however often a shell reads it. */
export const PLAIN_TEXT = /^[\w@%+=:,./\x80-\xff-]*$/;

/** Each reading can make an argument four times as long. */
const MAX_DEPTH = 4;
/** The shell evaluates, expands or runs the values of these variables. */
const SPECIAL_VARIABLE =
  /^(S?RANDOM|OPTIND|HISTCMD|SECONDS|LINENO|MAIL(CHECK|PATH)|PS[0-4]|PROMPT_COMMAND|FCEDIT|BASH\w+)$/;
/** These shells evaluate arithmetic in more places than bash does, for example in `exit` and `printf %d`. */
const EVALUATING_SHELL = /^(zsh|m?ksh|\$SHELL)\b/;

/** The analysis of a command in which markers stand for the placeholders. */
export class SecondReadings {
  /** The command, and the scripts in it. */
  readonly scripts: ShellCommand[];
  /** The markers whose values must be {@link PLAIN_TEXT}, each with what would read it as code. */
  readonly restricted = new Map<string, string>();
  /** The markers in a word that is a whole script. */
  readonly inScriptWord = new Set<string>();
  /** Whether a shell may evaluate a variable as arithmetic, beyond what {@link scripts} say. */
  evaluatesText = false;
  /** Whether an argument could be the option -v of `test` or `printf`, which evaluates a subscript. */
  takesOption = false;
  readonly flows: VariableFlows;
  readonly #command: string;
  /** By marker, its quoting in each script that contains it, from the outermost. */
  readonly #quotings = new Map<string, Quoting[]>();
  readonly #unknown: [text: string, program: string][] = [];

  /** @param outer the analysis of `command` */
  constructor(command: string, outer: ShellCommand) {
    this.#command = command;
    this.scripts = [outer];
    this.flows = new VariableFlows(command);
    walkScript<Scope>({ source: command, depth: 0, program: 'sh', stdin: this.#restrict }, this.#visit);
    for (const { name, text } of this.flows.variables) {
      if (!SPECIAL_VARIABLE.test(name)) continue;
      this.#restrict(`the variable ${name}`, text);
      // The value may name another variable in arithmetic, as RANDOM=x and PS4='$((x))' do.
      this.evaluatesText ||= /=.*[A-Za-z_]/s.test(text);
    }
    for (const [text, program] of this.#unknown)
      for (const marker of this.flows.markersIn(text))
        if (!this.restricted.has(marker)) this.restricted.set(marker, program);
  }

  /** Returns the values of a marker as the command's own shell must pass them on. */
  quoted(marker: string, values: readonly string[]): readonly string[] {
    return (this.#quotings.get(marker) ?? []).reduceRight((inner, quoting) => quotedFor(quoting, inner), values);
  }

  readonly #restrict = (program: string, text = this.#command): void => {
    this.#unknown.push([text, program]);
  };

  readonly #visit = ({ node, parent, text }: Place, outer: Scope): Scope => {
    const changesStdin = /^(Pipeline|Redirected|Function|ProcessSubstitution|Coproc)$/.test(node.type);
    const scope = changesStdin ? { ...outer, stdin: this.#restrict } : outer;
    this.flows.addNode(node, text);
    if (node.type === 'ParameterExpansion' && text.endsWith('@P}')) this.#restrict('${…@P}', text);
    if (node.type === 'Redirect' && /^[<>]&$/.test(node.operator) && !this.scripts[0]?.canRewrite(node, scope.source))
      this.#restrict(node.operator, text);
    if (node.type === 'Command') this.#visitCommand(node, parent, scope);
    return scope;
  };

  #visitCommand(command: Command, parent: SyntaxNode | undefined, outer: Scope): void {
    const { name } = command;
    if (name === undefined) return;
    const scope = { ...outer, stdin: this.#stdinOf(command, parent, outer) };
    // Such a name would be split into a program and its arguments.
    for (const { type, text } of name.parts ?? [])
      if (type.endsWith('Expansion')) this.#restrict("the command's name", text);
    if (scope.depth > 0 && ONE_MARKER.test(name.text)) this.#restrict(scope.program, name.text);
    readCommand(commandWords(command, scope.source), {
      call: (program, rest) => this.#call(program, rest),
      script: (program, script) => this.#read(script, { ...scope, program }),
      onlyWord: (script) => {
        for (const marker of script[0]?.value.match(MARKERS) ?? []) this.inScriptWord.add(marker);
      },
      stdin: scope.stdin,
      unknown: this.#restrict,
    });
  }

  #call(program: string, args: readonly ShellWord[]): void {
    this.flows.addCommand(program, args);
    const first = args[0]?.value.charAt(0) ?? '';
    const isOpen = first === '$' || ONE_MARKER.test(first);
    this.takesOption ||= program === 'test' || program === '[' || (program === 'printf' && isOpen);
  }

  /** A shell may run a file or a here-document. The output of other commands may contain any argument. */
  #stdinOf(command: Command, parent: SyntaxNode | undefined, scope: Scope): Reader['stdin'] {
    const input = command.redirects.findLast(isStdin);
    if (input === undefined) {
      const [first, second] = parent?.type === 'Pipeline' ? parent.commands : [];
      return second === command && first !== undefined && printsFiles(first) ? () => {} : scope.stdin;
    }
    return (program) => {
      const inner = { ...scope, program, stdin: this.#restrict };
      if (input.type === 'HereDoc') {
        const { text, parts } = input.body;
        const isLiteral = input.delimiter?.quoted === true || (parts === undefined && !text.includes('\\'));
        this.#read([isLiteral ? { text, value: text, expansions: [] } : shellWord(input.body, scope.source)], inner);
      } else if (input.type === 'HereString' && input.target)
        this.#read([shellWord(input.target, scope.source)], inner);
      else if (input.operator !== '<' || /^(<\(|\/dev\/)/.test(input.target?.text ?? '')) this.#restrict(program);
    };
  }

  /** Analyses the script that these words form. */
  #read(words: readonly ShellWord[], outer: Scope): void {
    const { program, depth } = outer;
    const source = words.map(({ value }) => value).join(' ');
    for (const text of words.flatMap(({ expansions }) => expansions)) this.#restrict(program, text);
    const script = depth < MAX_DEPTH ? parsed(source) : undefined;
    if (script === undefined) return this.#restrict(program, source);
    this.scripts.push(script);
    this.evaluatesText ||= EVALUATING_SHELL.test(program);
    for (const { 0: marker, index } of source.matchAll(MARKERS)) {
      const context = script.contexts.get(marker);
      if (canQuote(context) && !/[\\$]/.test(source[index - 1] ?? '')) {
        const quotings = this.#quotings.get(marker) ?? [];
        quotings[depth] = context.quoting;
        this.#quotings.set(marker, quotings);
      } else this.#restrict(program, marker);
    }
    walkScript({ ...outer, source, depth: depth + 1 }, this.#visit);
  }
}

function parsed(script: string): ShellCommand | undefined {
  try {
    return new ShellCommand(script, () => false);
  } catch (error) {
    if (error instanceof PlumpError) return undefined;
    throw error;
  }
}

function canQuote(context: Context | undefined): context is Context {
  return context !== undefined && context.isQuotable && !context.isArithmetic;
}

function isStdin({ operator, descriptor }: Redirection): boolean {
  return descriptor === undefined ? operator.startsWith('<') : 'value' in descriptor && descriptor.value === 0;
}

function printsFiles(node: SyntaxNode): boolean {
  if (node.type !== 'Command' || !/^(z|bz|xz|zstd)?cat$/.test(node.name?.value ?? '') || node.redirects.length > 0)
    return false;
  return node.args.length > 0 && node.args.every(({ text }) => !/^(-|<\(|\/dev\/)/.test(text));
}

/**
 * Plain text stays as it is. Unquoted text gets backslashes rather than quotes, because they still protect it if a
 * variable has opened a quote before it.
 */
function quotedFor(quoting: Quoting, values: readonly string[]): readonly string[] {
  const escaped = (value: string) =>
    PLAIN_TEXT.test(value)
      ? value || "''"
      : value.replace(/[^\w./\x80-\xff-]/g, (character) => (character === '\n' ? "'\n'" : `\\${character}`));
  if (quoting === 'single') return values.map((value) => value.replaceAll("'", "'\\''"));
  if (quoting === 'double') return values.map((value) => value.replace(/[\\$`"]/g, '\\$&'));
  return quoting === 'word' ? [escaped(values.join(' '))] : values.map(escaped);
}
