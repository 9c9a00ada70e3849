// Finds the line of each property of a JSON text, and of its first syntax error. JSON.parse reports neither reliably.

/** The line of every property, keyed by {@link propertyKey}, or the first problem in the text. Lines count from 1. */
export type JsonLines =
  { readonly lines: ReadonlyMap<string, number> } | { readonly problem: string; readonly line: number };

/** Returns the key of a property in {@link JsonLines}, given the names that lead to it. */
export function propertyKey(path: readonly string[]): string {
  return JSON.stringify(path);
}

export function isJsonObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

type PathTest = (path: readonly string[]) => boolean;

/**
 * Scans a JSON text (RFC 8259). A repeated property is an error, because JSON.parse would drop its first value.
 * @param isUnused returns true for a property that the caller ignores, which may then be repeated
 */
export function scanJson(text: string, isUnused: PathTest = () => false): JsonLines {
  const scanner = new Scanner(text, isUnused);
  try {
    scanner.document();
    return { lines: scanner.lines };
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return { problem: error.message, line: scanner.line };
  }
}

const STRING = /"(?:[ !#-[\]-\uffff]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*"/y;
const LITERAL = /(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)(?![\w.])/y;
const MAX_DEPTH = 64;

class Scanner {
  readonly lines = new Map<string, number>();
  line = 1;
  readonly #text: string;
  readonly #isUnused: PathTest;
  #offset = 0;

  constructor(text: string, isUnused: PathTest) {
    this.#text = text;
    this.#isUnused = isUnused;
  }

  document(): void {
    this.#value([]);
    if (this.#peek() !== undefined) throw this.#unexpected('the end of the file');
  }

  #value(path: readonly string[]): void {
    if (path.length > MAX_DEPTH) throw new SyntaxError(`values are nested more than ${MAX_DEPTH} levels deep`);
    if (this.#accept('{')) this.#items('}', () => this.#property(path));
    else if (this.#accept('[')) this.#items(']', (index) => this.#value([...path, String(index)]));
    else if (this.#peek() === '"') this.#string();
    else if (this.#match(LITERAL) === undefined) throw this.#unexpected('a value (text needs double quotes)');
  }

  #items(end: string, readItem: (index: number) => void): void {
    if (this.#accept(end)) return;
    for (let index = 0; ; index++) {
      readItem(index);
      if (this.#accept(end)) return;
      if (!this.#accept(',')) throw this.#unexpected(`',' or '${end}'`);
      const commaLine = this.line;
      if (this.#peek() !== end) continue;
      this.line = commaLine;
      throw new SyntaxError(`a comma is not allowed before '${end}'`);
    }
  }

  #property(parent: readonly string[]): void {
    if (this.#peek() !== '"') throw this.#unexpected('a name in double quotes');
    const name = this.#string();
    const path = [...parent, name];
    const first = this.lines.get(propertyKey(path));
    if (first !== undefined && !this.#isUnused(path))
      throw new SyntaxError(`'${name}' is already set on line ${first}`);
    this.lines.set(propertyKey(path), this.line);
    if (!this.#accept(':')) throw this.#unexpected("':'");
    this.#value(path);
  }

  #string(): string {
    const token = this.#match(STRING);
    if (token === undefined)
      throw new SyntaxError('a string has no closing quote, or contains a tab or an invalid backslash escape');
    return JSON.parse(token) as string;
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#offset;
    const token = pattern.exec(this.#text)?.[0];
    this.#offset += token?.length ?? 0;
    return token;
  }

  #accept(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#offset++;
    return true;
  }

  /** Skips white space and returns the next character. */
  #peek(): string | undefined {
    for (; /[ \t\r\n]/.test(this.#text[this.#offset] ?? ''); this.#offset++)
      if (this.#text[this.#offset] === '\n') this.line++;
    return this.#text[this.#offset];
  }

  #unexpected(expected: string): SyntaxError {
    const rest = this.#text.slice(this.#offset, this.#offset + 20);
    if (/^(\/[/*]|#)/.test(rest)) return new SyntaxError('JSON does not allow comments');
    const code = `U+${rest.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
    const word = /^(?:[\w.+-]+|[!-~])/.exec(rest)?.[0];
    const found = rest === '' ? 'the end of the file' : word === undefined ? `the character ${code}` : `'${word}'`;
    return new SyntaxError(`expected ${expected}, found ${found}`);
  }
}
