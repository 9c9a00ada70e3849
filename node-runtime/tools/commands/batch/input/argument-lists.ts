// Splits the command line of a batch at `:::` and `::::`, and combines its lists into the arguments of each job.
import { constants, createReadStream, fstatSync, openSync, statSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { textOf } from '../../../../common/base/byte-text.ts';
import { messageOf, PlumpError } from '../../../../common/base/errors.ts';
import { ColumnReader, widthError } from './columns.ts';
import { LineReader } from './line-reader.ts';
import { readingAhead } from './read-ahead.ts';
import type { ColumnOptions, Lines, Row } from './row-parser.ts';

/** Where a list comes from. A linked list is paired with the one before it instead of being combined with it. */
export type ListSource = { readonly linked: boolean } & ({ readonly words: string[] } | FileSource);

interface FileSource {
  readonly file: string;
  /** A detached sweep reads this file instead. */
  readonly copy?: string;
}

export interface ListOptions extends ColumnOptions {
  readonly delimiter: '\n' | '\0';
  /** Whether all lists are paired, and the shorter ones start again. */
  readonly link: boolean;
}

/** What the positions in the command, such as {3}, demand of the rows. */
export interface Positions {
  readonly highest: number;
  /** Whether a job has several rows, whose cells are numbered in sequence. */
  readonly spanRows: boolean;
}

export const STDIN = '-';

const ROWS_PER_TURN = 1000;
/** The limits for the lists that are kept in memory. */
const MAX_KEPT = { rows: 1_000_000, megabytes: 256 } as const;

/** Returns the words of the command, and its lists. Those of -a come first. */
export function splitCommandLine(
  words: readonly string[],
  argFiles: readonly string[],
): { command: string[]; sources: ListSource[] } {
  const parts: { separator: string; words: string[] }[] = [{ separator: '', words: [] }];
  for (const word of words)
    if (/^:{3,4}\+?$/.test(word)) parts.push({ separator: word, words: [] });
    else parts.at(-1)?.words.push(word);
  const command = parts.shift()?.words ?? [];
  // An unset variable must not turn the arguments into commands.
  if (command.length > 0 && command.join('').trim() === '') throw usage('the command is empty');
  if (parts[0]?.separator.endsWith('+') === true) throw usage(`${parts[0].separator} needs a list before it`);
  if (argFiles.length > 0) parts.unshift({ separator: '::::', words: [...argFiles] });
  const sources = parts.flatMap(({ separator, words: items }): ListSource[] => {
    const linked = separator.endsWith('+');
    if (!separator.startsWith('::::')) return [{ linked, words: items }];
    if (items.length === 0) throw usage(`${separator} needs a file`);
    return items.map((file) => ({ linked, file }));
  });
  if (sources.filter((source) => 'file' in source && source.file === STDIN).length > 1)
    throw usage('stdin can be only one of the lists');
  return { command, sources };
}

/** All combinations of the lists; the last list varies fastest. The first list is streamed, and the others are kept. */
export class ArgumentLists implements Disposable {
  /** Each group is a list with those that are linked to it. */
  readonly #groups: ColumnReader[][] = [];
  readonly #link: boolean;
  #hasStream = false;
  #closed = false;

  /**
   * @param given without any, the only list is stdin
   * @throws PlumpError PLUMP_INPUT if a file cannot be opened
   */
  constructor(given: readonly ListSource[], options: ListOptions, stdin: () => Readable) {
    const { delimiter, link } = options;
    const sources = given.length > 0 ? given : [{ linked: false, file: STDIN }];
    const inputs = sources.map((source) => ('file' in source && source.file !== STDIN ? openList(source) : undefined));
    this.#link = link && sources.length > 1;
    for (const [index, source] of sources.entries()) {
      const name = 'file' in source && source.file !== STDIN ? textOf(source.file) : 'stdin';
      const lines = 'words' in source ? linesOf(source.words) : this.#read(inputs[index] ?? stdin(), name, delimiter);
      const isPaired = this.#link || source.linked || sources[index + 1]?.linked === true;
      const list = new ColumnReader(lines, options, { isText: 'file' in source && delimiter === '\n', isPaired });
      if (source.linked) this.#groups.at(-1)?.push(list);
      else this.#groups.push([list]);
    }
  }

  /** The number of combinations, or undefined while it is not known yet. */
  get count(): number | undefined {
    const counts = this.#groups.map((group) => Math.min(...group.map(({ count }) => count ?? Number.NaN)));
    const product = counts.reduce((all, count) => all * count, 1);
    if (Number.isNaN(product)) return undefined;
    return this.#link && product > 0 ? Math.max(...counts) : product;
  }

  /** Reads the first row of each list, and returns the names of all columns. Returns undefined if a list is empty. */
  async readHeaders(): Promise<string[] | undefined> {
    const headers = await Promise.all(this.#groups.flat().map((list) => list.readHeader()));
    return headers.every((names) => names !== undefined) ? headers.flat() : undefined;
  }

  /** Makes `rows` look for a title in each list from whose header the command uses no name. */
  suspectTitles(usedNames: readonly string[]): void {
    for (const list of this.#groups.flat()) list.suspectTitle(usedNames);
  }

  /**
   * Yields the cells of each combination, as byte strings.
   * @throws PlumpError PLUMP_INPUT if a position is missing, or a row of another width would shift it
   */
  async *rows(positions: Positions): AsyncGenerator<readonly string[]> {
    for await (const cells of readingAhead(this.#combinations(positions), this.#hasStream)) {
      if (this.#closed) return;
      yield cells;
    }
  }

  #read(input: Readable, name: string, delimiter: ListOptions['delimiter']): Lines {
    const fd = 'fd' in input ? input.fd : undefined;
    this.#hasStream ||= typeof fd !== 'number' || !fstatSync(fd).isFile();
    return new LineReader(input, name, delimiter);
  }

  async *#combinations({ highest, spanRows }: Positions): AsyncGenerator<readonly string[]> {
    const isFixed = highest > 0 && (spanRows || this.#groups.flat().length > 1);
    const groups = this.#groups.map((group) => pairedRows(group, isFixed));
    let count = 0;
    for await (const rows of this.#link ? cycled(groups, this.#groups) : combined(groups)) {
      // Lists in memory never return to the event loop, where a signal is noticed and closes them.
      if (groups.length > 1 && ++count % ROWS_PER_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
      if (this.#closed) return;
      const cells = rows.flatMap((row) => row.cells);
      if (!spanRows && cells.length < highest)
        throw widthError({ cells, location: rows[0]?.location ?? '' }, `the command uses column ${highest}`);
      yield cells;
    }
  }

  /** Ends the iteration, even while it waits for input. */
  [Symbol.dispose](): void {
    this.#closed = true;
    for (const list of this.#groups.flat()) list.close();
  }
}

/** Pairs linked lists. The shortest one decides the length, as in GNU parallel. */
async function* pairedRows(group: readonly ColumnReader[], hasFixedWidth: boolean): AsyncGenerator<Row[], undefined> {
  const firstRows: Row[] = [];
  for (;;) {
    const rows: Row[] = [];
    for (const [index, list] of group.entries()) {
      const row = await list.next();
      if (row === undefined) return await checkEnds(group, index);
      const first = (firstRows[index] ??= row);
      if (hasFixedWidth && row.cells.length !== first.cells.length)
        throw widthError(row, `${first.location} has ${first.cells.length}`);
      rows.push(row);
    }
    yield rows;
  }
}

/** @param ended the index of the first list that has no row left */
async function checkEnds(group: readonly ColumnReader[], ended: number): Promise<undefined> {
  for (const list of group) list.checkTitle();
  if (group[ended]?.endsBlank !== true || group.length === 1) return;
  for (const list of group.slice(ended + 1)) if ((await list.next()) === undefined) return;
  group[ended].checkEnd();
}

async function* combined([first, ...others]: readonly AsyncGenerator<Row[]>[]): AsyncGenerator<Row[]> {
  const kept: Row[][][] = [];
  for (const group of others) kept.push(await Array.fromAsync(limited(group)));
  if (first !== undefined) for await (const rows of first) yield* combinations(rows, kept);
}

async function* limited(group: AsyncGenerator<Row[]>): AsyncGenerator<Row[], undefined> {
  let count = 0;
  let bytes = 0;
  for await (const rows of group) {
    bytes += rows.flatMap(({ cells }) => cells).join().length;
    if (++count > MAX_KEPT.rows || bytes > MAX_KEPT.megabytes * 2 ** 20) {
      const limit = `${MAX_KEPT.rows} lines or ${MAX_KEPT.megabytes} MB`;
      throw new PlumpError('PLUMP_INPUT', `${rows[0]?.location}: the list is longer than ${limit}`, {
        hint: 'only the first list, and those paired with it by ::::+, can have any length',
      });
    }
    yield rows;
  }
}

function* combinations(prefix: Row[], [entries, ...rest]: readonly Row[][][]): Generator<Row[]> {
  if (entries === undefined) yield prefix;
  else for (const rows of entries) yield* combinations([...prefix, ...rows], rest);
}

/** Pairs all groups until the longest ends. Each is kept, because it may have to start again. */
async function* cycled(
  groups: readonly AsyncGenerator<Row[], undefined>[],
  readers: readonly ColumnReader[][],
): AsyncGenerator<Row[]> {
  const kept = groups.map((): Row[][] => []);
  const lists = groups.map(limited);
  for (let index = 0; ; index++) {
    for (const [at, group] of lists.entries()) {
      const { value } = await group.next();
      if (value !== undefined) kept[at]?.push(value);
    }
    if (kept.some(({ length }) => length === 0) || kept.every(({ length }) => length <= index)) return;
    for (const [at, { length }] of kept.entries())
      if (length === index) for (const list of readers[at] ?? []) list.checkEnd();
    yield kept.flatMap((entries) => entries[index % entries.length] ?? []);
  }
}

function linesOf(words: readonly string[]): Lines {
  let taken = 0;
  return {
    count: words.length,
    get location() {
      return `argument ${taken} after :::`;
    },
    next: () => Promise.resolve(words[taken++]),
    close: () => {},
  };
}

/** @throws PlumpError PLUMP_INPUT */
export function openList({ file, copy = file }: FileSource): Readable {
  try {
    const name = Buffer.from(copy, 'latin1');
    if (!statSync(name).isFIFO()) return createReadStream('', { fd: openSync(name, 'r') });
    // No signal could end a blocking open or read of a FIFO whose writer is silent.
    return new Socket({ fd: openSync(name, constants.O_RDONLY | constants.O_NONBLOCK), writable: false });
  } catch (cause) {
    throw new PlumpError('PLUMP_INPUT', `cannot read the arguments in ${textOf(file)}: ${messageOf(cause)}`, { cause });
  }
}

function usage(problem: string): PlumpError {
  return new PlumpError('PLUMP_USAGE', `plumpos batch: ${problem}`);
}
