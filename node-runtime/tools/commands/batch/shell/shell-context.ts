// Parses a shell command to find out how each placeholder in it is quoted, and whether it is part of arithmetic.
import { type Command, forEachChild, type HereDoc, type Redirect, type SyntaxNode, type Word } from 'unbash';
import { textOf } from '../../../../common/base/byte-text.ts';
import { PlumpError } from '../../../../common/base/errors.ts';
import { MARKERS } from '../../../../common/shell/shell-words.ts';
import { type Place, walkScript } from '../../../../common/shell/syntax-tree.ts';

/**
 * `words` and `word` are unquoted; in the second, several arguments must form one word, as in an assignment. `double`
 * includes here-documents and arithmetic. `range` is {1..N}, which bash expands before any variable.
 */
export type Quoting = 'words' | 'word' | 'double' | 'single' | 'ansi' | 'range';

export interface Context {
  readonly quoting: Quoting;
  /** The shell evaluates the text here as an expression. */
  readonly isArithmetic: boolean;
  /** Literal text can be quoted here by the ordinary rules, which is not so in backquotes, here-documents or ${…}. */
  readonly isQuotable: boolean;
}

interface Scope extends Context {
  /** The text that the positions of the nodes refer to. It is a decoded copy inside backquotes with escapes. */
  readonly source: string;
}

interface Edit {
  readonly pos: number;
  readonly end: number;
  readonly text: string;
}

/** These characters enclose each word that -N and -X repeat. */
export const WORD_START = '\u0101';
export const WORD_END = '\u0102';

const UNQUOTED = { quoting: 'words', isArithmetic: false } as const;
const ARITHMETIC = { quoting: 'double', isArithmetic: true } as const;
const ONE_WORD = { quoting: 'word' } as const;

/** How the nodes of each type change the context of their text. */
const CONTEXTS: Partial<Record<SyntaxNode['type'], Partial<Context>>> = {
  Script: UNQUOTED,
  CompoundList: UNQUOTED,
  ArrayValue: UNQUOTED,
  Assignment: ONE_WORD,
  HereString: ONE_WORD,
  Case: ONE_WORD,
  TestCommand: ONE_WORD,
  Remove: { ...UNQUOTED, ...ONE_WORD },
  Replace: { ...UNQUOTED, ...ONE_WORD },
  SingleQuoted: { quoting: 'single' },
  AnsiCQuoted: { quoting: 'ansi' },
  DoubleQuoted: { quoting: 'double' },
  LocaleString: { quoting: 'double' },
  HereDocBody: { quoting: 'double' },
  ArithmeticExpansion: ARITHMETIC,
  ArithmeticCommand: ARITHMETIC,
  ArithmeticFor: ARITHMETIC,
  Slice: ARITHMETIC,
};

/** Only text that is inside nothing but these nodes is quotable. */
const QUOTABLE = new Set(
  `Script Statement CompoundList AndOr Pipeline Command Redirected Subshell BraceGroup Function If Elif For While Case
  CaseItem TestCommand TestUnary TestBinary TestLogical TestNot TestGroup Assignment ArrayValue Redirect HereString Word
  Literal SingleQuoted DoubleQuoted CommandExpansion ProcessSubstitution`.split(/\s+/),
);

const DECLARATION = /^(declare|typeset|local|readonly|export)\b/;

const hasMarker = (text: string) => text.search(MARKERS) >= 0;

/** The analysis of a command in which markers stand for the placeholders. */
export class ShellCommand {
  /** By marker. One that is missing is in a comment. */
  readonly contexts = new Map<string, Context>();
  /** Whether bash may evaluate a variable or a name as arithmetic. It runs the commands in any array subscript there. */
  evaluatesText = false;
  /** Whether the command declares an array, or has a placeholder in a subscript. */
  hasArray = false;
  /** Whether a function contains a placeholder. It may be exported to another shell. */
  hasFunction = false;
  readonly #command: string;
  readonly #repeats: (marker: string) => boolean;
  readonly #words: Edit[] = [];
  readonly #hereDocuments: Edit[] = [];
  readonly #bothOutputs: { target: Word; edits: Edit[] }[] = [];

  /**
   * @param repeats whether the word around this marker is repeated for each argument
   * @throws PlumpError PLUMP_USAGE if the syntax is invalid, or a placeholder is where no text can be
   */
  constructor(command: string, repeats: (marker: string) => boolean) {
    this.#command = command;
    this.#repeats = repeats;
    walkScript<Scope>({ ...UNQUOTED, isQuotable: true, source: command }, (place, outer) => this.#visit(place, outer));
  }

  /** The command, with the repeated words enclosed. */
  get text(): string {
    return edited(this.#command, this.#words);
  }

  /**
   * Like {@link text}, and with here-documents in which variables are expanded.
   * @param isFile whether to replace `>& WORD`, in which bash expands the word twice, by `> WORD 2>&1`
   */
  script(isFile: (word: string) => boolean = () => false): string {
    const redirections = this.#bothOutputs.flatMap(({ target, edits }) => (isFile(target.text) ? edits : []));
    return edited(this.#command, [...this.#words, ...this.#hereDocuments, ...redirections]);
  }

  /** Whether {@link script} can replace this redirection, whose positions refer to `source`. */
  canRewrite({ operator, descriptor, target }: Redirect, source: string): boolean {
    const isStdout = descriptor === undefined || ('value' in descriptor && descriptor.value === 1);
    // A variable may hold the number of a descriptor, whatever the arguments are.
    const isVariable = /^"?\$(\w+|\{\w+\})"?$/.test(target?.text ?? '');
    return operator === '>&' && isStdout && !isVariable && source === this.#command;
  }

  #visit({ node, parent, text }: Place, outer: Scope): Scope {
    const isQuotable = outer.isQuotable && QUOTABLE.has(node.type) && !isBackquoted(node) && !isIndex(node, parent);
    const scope = {
      ...outer,
      isQuotable,
      ...CONTEXTS[node.type],
      ...this.#contextIn(parent, node, text, outer),
    };
    // A marker that no word contains is in a comment, which a newline would end.
    const context = { ...scope, isQuotable: isQuotable && /^(Word|Literal|SingleQuoted)$/.test(node.type) };
    for (const [marker] of text.matchAll(MARKERS)) this.contexts.set(marker, context);
    check(node, parent, text);
    this.evaluatesText ||= evaluatesText(node, text, scope);
    this.hasArray ||= usesArray(node);
    this.hasFunction ||= node.type === 'Function' && hasMarker(text);
    if (node.type === 'HereDoc') this.#unquote(node, scope);
    if (node.type === 'Redirect' && this.canRewrite(node, scope.source)) this.#addBothOutputs(node);
    if (node.type === 'Word' && scope.quoting === 'words' && parent?.type !== 'Redirect') this.#enclose(node, scope);
    return scope;
  }

  /** Returns the changes to the context that depend on more than the node's type. */
  #contextIn(parent: SyntaxNode | undefined, node: SyntaxNode, text: string, outer: Context): Partial<Context> {
    if (node.type === 'Default' || node.type === 'CaseModification') return outer.isArithmetic ? {} : ONE_WORD;
    if (node.type === 'BraceExpansion' && /^\{[^,{}]+\.\.[^,{}]+\}$/.test(text)) return { quoting: 'range' };
    if (node.type === 'TestBinary' && /^-(eq|ne|lt|le|gt|ge)$/.test(node.operator)) return { isArithmetic: true };
    // The keys of an associative array are text.
    if (isIndex(node, parent)) return { ...ARITHMETIC, isArithmetic: !/ -\w*A/.test(this.#command) };
    const isArgument = parent?.type === 'Command' && parent.args.some((arg) => arg === node);
    return isArgument && /^let$|^(declare|typeset|local) .*-\w*i/.test(builtinOf(parent)) ? { isArithmetic: true } : {};
  }

  #addBothOutputs({ pos, end, target }: Redirect): void {
    if (target === undefined) return;
    const edits = [
      { pos, end: target.pos, text: ' >' },
      { pos: end, end, text: ' 2>&1 ' },
    ];
    // Of two edits at one position, the later one in the text must be made first.
    this.#bothOutputs.unshift({ target, edits });
  }

  /** Turns <<'END' into <<END and escapes its body, so that a variable can stand in it. */
  #unquote({ delimiter, body, closing }: HereDoc, scope: Scope): void {
    if (!hasMarker(body.text)) return;
    if (delimiter === undefined || closing === undefined) throw unsupported('in a here-document that does not end');
    if (!delimiter.quoted) return;
    let name = 'END';
    while (body.text.includes(name)) name += '_';
    const text = this.#command.slice(body.pos, body.end).replace(/[\\$`]/g, '\\$&');
    this.#edit(this.#hereDocuments, scope, { ...closing, text: name }, { pos: body.pos, end: body.end, text });
    this.#edit(this.#hereDocuments, scope, { pos: delimiter.pos, end: delimiter.end, text: name });
  }

  /** In $(f {}), only the inner word is repeated, unless the outer one has a placeholder of its own. */
  #enclose(word: Word, scope: Scope): void {
    const { pos, end, text } = word;
    const [start, stop] = this.#words.slice(-2);
    const isNested = start !== undefined && stop !== undefined && start.pos < pos && pos < stop.pos;
    if (text.length === 1 || isNested || !withoutScripts(word, scope.source).match(MARKERS)?.some(this.#repeats))
      return;
    this.#edit(this.#words, scope, { pos, end: pos, text: WORD_START }, { pos: end, end, text: WORD_END });
  }

  #edit(list: Edit[], { source }: Scope, ...edits: Edit[]): void {
    if (source !== this.#command) throw unsupported('here inside backquotes; write $(…) instead');
    list.push(...edits);
  }
}

/** @throws PlumpError PLUMP_USAGE */
function check(node: SyntaxNode, parent: SyntaxNode | undefined, text: string): void {
  const [error] = (node.type === 'Script' && 'errors' in node && node.errors) || [];
  if (error !== undefined) {
    const message = `plumpos batch: the command has a syntax error: ${textOf(error.message.replace(MARKERS, '{}'))}`;
    throw new PlumpError('PLUMP_USAGE', message, { hint: '-q passes the words of the command on as they are' });
  }
  if (!hasMarker(text)) return;
  const isName = parent !== undefined && parent.type !== 'Command' && 'name' in parent && parent.name === node;
  if (isName || node.type === 'Unknown' || node.type === 'Transform')
    throw unsupported('in the name of a variable or function');
  if (node.type === 'HereDocDelimiter') throw unsupported('in the delimiter of a here-document');
  if (text.startsWith('`') && new RegExp(`\\\\${MARKERS.source}`).test(text))
    throw unsupported('after a backslash inside backquotes; write $(…) instead');
}

function isBackquoted(node: SyntaxNode): boolean {
  return node.type === 'CommandExpansion' && !node.text.startsWith('$(');
}

function isIndex(node: SyntaxNode, parent: SyntaxNode | undefined): boolean {
  return parent !== undefined && 'index' in parent && parent.index === node;
}

function evaluatesText(node: SyntaxNode, text: string, { isArithmetic }: Context): boolean {
  if (isArithmetic && /^(Word|ArithmeticWord|ArithmeticCommandExpansion)$/.test(node.type))
    return /[A-Za-z_`]|\$[\d({@*]/.test(text);
  if (node.type === 'TestUnary') return node.operator === '-v';
  if ('index' in node && node.index?.text.includes('[') === true) return true;
  if (node.type === 'ParameterExpansion') return node.prefix === '!' && !/^[@*]$/.test(node.index?.text ?? '');
  if (node.type === 'ArrayValue') return node.elements.some((element) => element.text.startsWith('['));
  if (node.type !== 'Command') return false;
  const builtin = builtinOf(node);
  const takesNames = node.args.some((arg) => arg.type === 'Word' && (hasMarker(arg.text) || arg.text.includes('$')));
  if (DECLARATION.test(builtin)) return takesNames || / -\w*n/.test(builtin) || /=["'\\]+\(/.test(text);
  return takesNames && /^(read|unset|mapfile|readarray|wait|getopts)\b|^(printf|test|\[) (.* )?-v/.test(builtin);
}

function usesArray(node: SyntaxNode): boolean {
  if (node.type !== 'Command') return 'index' in node && hasMarker(node.index?.text ?? '');
  const builtin = builtinOf(node);
  return DECLARATION.test(builtin) && / -\w*[aA]/.test(builtin);
}

/** Returns the name of a command followed by its options. */
function builtinOf({ name, args }: Command): string {
  const words = [name?.value ?? '', ...args.map(({ text }) => text)];
  const start = words.findIndex((word) => word !== 'builtin' && word !== 'command');
  const [program = '', ...rest] = words.slice(start);
  return program === 'let' ? program : [program, ...rest.filter((word) => word.startsWith('-'))].join(' ');
}

/** Returns the text of a node without the commands that are substituted in it. */
function withoutScripts(node: SyntaxNode, source: string): string {
  let text = source.slice(node.pos, node.end);
  const remove = (inner: SyntaxNode) => {
    if ('script' in inner) text = text.replace(inner.text, '');
    else forEachChild(inner, remove);
  };
  remove(node);
  return text;
}

function edited(text: string, edits: readonly Edit[]): string {
  const fromEnd = edits.toSorted((a, b) => b.pos - a.pos);
  return fromEnd.reduce((all, edit) => all.slice(0, edit.pos) + edit.text + all.slice(edit.end), text);
}

function unsupported(place: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos batch: a placeholder cannot stand ${place}`);
}
