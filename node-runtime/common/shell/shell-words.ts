// Tells the literal text of a shell word from the parts that the shell computes when it runs.
import { forEachChild, type SyntaxNode } from 'unbash';

export interface ShellWord {
  /** As it was typed. */
  readonly text: string;
  /** The word without its quotes. {@link COMPUTED} stands for each expansion. */
  readonly value: string;
  /** The expansions whose results may contain special characters, as they were typed. */
  readonly expansions: readonly string[];
}

/** It is a valid expansion, so that a value can be parsed as a script. */
export const COMPUTED = '${_computed}';

/** Each placeholder of a batch becomes one character of this range, which no byte string contains and no shell parser treats specially. */
export const MARKERS = /[\u3400-\ud7ff]/g;
export const ONE_MARKER = new RegExp(`^${MARKERS.source}$`);

/** These give a number, or text that is quoted for a shell. */
const HARMLESS = /^\$(\{#\w*\}|\{[\w@*[\]]+@Q\}|\(printf (%q|'%q ?'|"%q ?") [^;&|\n]*\))$/s;

/** @param source the text that the node's positions refer to */
export function shellWord(word: SyntaxNode, source: string): ShellWord {
  const expansions: string[] = [];
  const joined = (node: SyntaxNode) => {
    let value = '';
    forEachChild(node, (child) => {
      value += valueOf(child);
    });
    return value;
  };
  const valueOf = (node: SyntaxNode): string => {
    if (node.type === 'Literal' || node.type === 'SingleQuoted' || node.type === 'AnsiCQuoted') return node.value;
    if (node.type === 'Glob' && !/[$`]/.test(node.text)) return node.value;
    if (node.type === 'Word') return node.parts === undefined ? node.value : joined(node);
    if (node.type === 'DoubleQuoted' || (node.type === 'HereDocBody' && node.parts !== undefined)) return joined(node);
    if (node.type === 'Assignment' && node.index === undefined) return `${node.name}=${joined(node)}`;
    const text = source.slice(node.pos, node.end);
    if (node.type !== 'ArithmeticExpansion' && !HARMLESS.test(text)) expansions.push(text);
    return COMPUTED;
  };
  return { text: source.slice(word.pos, word.end), value: valueOf(word), expansions };
}
