// Follows the quoting of a shell command, so that a variable can be expanded as one word at any point in it.

type Context = "'" | '"' | '`' | '(' | '((';

/**
 * A wrong guess, as in a here-document, can add quotes to a value or split it. It cannot run the value as code, because
 * the shell never parses the result of an expansion.
 */
export class ShellContext {
  readonly #open: Context[] = [];

  /** Advances over the next piece of the command. */
  read(text: string): void {
    for (let at = 0; at < text.length; ) at += this.#step(text.slice(at, at + 3));
  }

  /** Returns the text that expands the variable at the current point. */
  expand(name: string): string {
    const inner = this.#open.findLast((context) => context !== '(' || !this.#open.includes('(('));
    if (inner === '"' || inner === '((') return `\${${name}}`;
    return inner === "'" ? `'"\${${name}}"'` : `"\${${name}}"`;
  }

  /** Reads one token and returns its length. */
  #step(text: string): number {
    const inner = this.#open.at(-1);
    const [first] = text;
    if (inner === "'") return first === "'" ? this.#close(1) : 1;
    if (first === '\\') return 2;
    if (text === '$((') return this.#enter('((', 3);
    if (text.startsWith('$(')) return this.#enter('(', 2);
    if (first === '"' || first === '`') return first === inner ? this.#close(1) : this.#enter(first, 1);
    if (inner === '"') return 1;
    if (first === "'" || first === '(') return this.#enter(first, 1);
    if (first === ')' && inner === '((') return this.#close(2);
    return first === ')' && inner === '(' ? this.#close(1) : 1;
  }

  #enter(context: Context, length: number): number {
    this.#open.push(context);
    return length;
  }

  #close(length: number): number {
    this.#open.pop();
    return length;
  }
}
