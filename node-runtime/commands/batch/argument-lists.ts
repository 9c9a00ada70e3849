// Splits the command line of a batch at `:::` and `::::`, and combines its lists into the arguments of each job.
import { createReadStream, openSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { textOf } from '../../base/byte-text.ts';
import { messageOf, PlumpError } from '../../base/errors.ts';
import { LineReader } from './line-reader.ts';

/** One list of arguments, as byte strings. */
type List = Pick<LineReader, 'count' | 'next' | 'close'>;

/** Where a list comes from. A linked list is paired with the one before it instead of being combined with it. */
export type ListSource = { readonly linked: boolean } & ({ readonly words: string[] } | { readonly file: string });

const STDIN = '-';

/** Returns the words of the command, and its lists. Without `:::` and `::::` the only list is stdin. */
export function splitCommandLine(words: readonly string[]): { command: string[]; sources: ListSource[] } {
  const parts: { separator: string; words: string[] }[] = [{ separator: '', words: [] }];
  for (const word of words)
    if (/^:{3,4}\+?$/.test(word)) parts.push({ separator: word, words: [] });
    else parts.at(-1)?.words.push(word);
  const command = parts.shift()?.words ?? [];
  if (command.join('').trim() === '')
    throw usage("a command is required; to run each argument as a command line, use 'sh -c {}'");
  if (parts[0]?.separator.endsWith('+') === true) throw usage(`${parts[0].separator} needs a list before it`);
  const sources = parts.flatMap(({ separator, words: items }): ListSource[] => {
    const linked = separator.endsWith('+');
    if (!separator.startsWith('::::')) return [{ linked, words: items }];
    if (items.length === 0) throw usage(`${separator} needs a file`);
    return items.map((file) => ({ linked, file }));
  });
  if (sources.filter((source) => 'file' in source && source.file === STDIN).length > 1)
    throw usage('stdin can be only one of the lists');
  return { command, sources: sources.length > 0 ? sources : [{ linked: false, file: STDIN }] };
}

/** All combinations of the lists; the last list varies fastest. The first list is streamed, and the others are kept. */
export class ArgumentLists implements Disposable {
  /** Each group is a list with those that are linked to it. */
  readonly #groups: List[][] = [];
  #closed = false;

  /** @throws PlumpError PLUMP_INPUT if a file cannot be opened */
  constructor(sources: readonly ListSource[], delimiter: '\n' | '\0', stdin: () => Readable) {
    const inputs = sources.map((source) => ('file' in source && source.file !== STDIN ? open(source.file) : undefined));
    for (const [index, source] of sources.entries()) {
      const name = 'file' in source && source.file !== STDIN ? textOf(source.file) : 'stdin';
      const list = 'words' in source ? listOf(source.words) : new LineReader(inputs[index] ?? stdin(), name, delimiter);
      // In a pair of lists, dropping a line would shift all later ones against their partners.
      const isPaired = source.linked || sources[index + 1]?.linked === true;
      const used = 'file' in source && delimiter === '\n' && !isPaired ? withoutBlankLines(list) : list;
      if (source.linked) this.#groups.at(-1)?.push(used);
      else this.#groups.push([used]);
    }
  }

  /** The number of jobs, or undefined while it is not known yet. */
  get count(): number | undefined {
    const counts = this.#groups.map((group) => Math.min(...group.map(({ count }) => count ?? Number.NaN)));
    const product = counts.reduce((all, count) => all * count, 1);
    return Number.isNaN(product) ? undefined : product;
  }

  /** Yields one argument from each list, for each job. */
  async *[Symbol.asyncIterator](): AsyncGenerator<readonly string[]> {
    const [first = [], ...others] = this.#groups;
    const kept: string[][][] = [];
    for (const group of others) kept.push(await Array.fromAsync(rowsOf(group)));
    for await (const row of rowsOf(first))
      for (const combination of combinations(row, kept)) {
        if (this.#closed) return;
        yield combination;
      }
  }

  /** Ends the iteration, even while it waits for input. */
  [Symbol.dispose](): void {
    this.#closed = true;
    for (const list of this.#groups.flat()) list.close();
  }
}

/** Pairs linked lists. The shortest one decides the length, as in GNU parallel. */
async function* rowsOf(group: readonly List[]): AsyncGenerator<string[]> {
  for (;;) {
    const row: string[] = [];
    for (const list of group) {
      const item = await list.next();
      if (item === undefined) return;
      row.push(item);
    }
    yield row;
  }
}

function* combinations(prefix: string[], [rows, ...rest]: readonly string[][][]): Generator<string[]> {
  if (rows === undefined) yield prefix;
  else for (const row of rows) yield* combinations([...prefix, ...row], rest);
}

function listOf(words: readonly string[]): List {
  let next = 0;
  return { count: words.length, next: () => Promise.resolve(words[next++]), close: () => {} };
}

/** Editors leave blank lines behind, and an empty argument would turn `rm -r out/{}` into `rm -r out/`. */
function withoutBlankLines(list: List): List {
  let skipped = 0;
  return {
    get count() {
      return list.count === undefined ? undefined : list.count - skipped;
    },
    async next() {
      for (; ; skipped++) {
        const line = await list.next();
        if (line === undefined || /[^ \t]/.test(line)) return line;
      }
    },
    close: () => list.close(),
  };
}

function open(file: string): Readable {
  try {
    return createReadStream('', { fd: openSync(Buffer.from(file, 'latin1'), 'r') });
  } catch (cause) {
    throw new PlumpError('PLUMP_INPUT', `cannot read the arguments in ${textOf(file)}: ${messageOf(cause)}`, { cause });
  }
}

function usage(problem: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos batch: ${problem}`);
}
