// Splits the lines of a list into columns, for --colsep, --csv, --header and --trim.
import { CsvError, parse } from 'csv-parse/sync';
import { textOf } from '../../../../common/base/byte-text.ts';
import { PlumpError } from '../../../../common/base/errors.ts';
import { type LineReader, MAX_ARGUMENT_BYTES } from './line-reader.ts';

export type Lines = Pick<LineReader, 'count' | 'next' | 'close' | 'location'>;

/** One entry of a list. Its cells are byte strings, and `location` is its file and line. */
export interface Row {
  readonly cells: readonly string[];
  readonly location: string;
}

export interface ColumnOptions {
  /** A byte string. */
  readonly colsep: string | undefined;
  readonly csv: boolean;
  readonly header: boolean;
  readonly trim: string | undefined;
}

/** These patterns avoid \s, which would also match the byte 0xa0 inside a UTF-8 character. */
const LEADING_SPACE = /^[ \t-\r]+/;
const TRAILING_SPACE = /(?<![ \t-\r])[ \t-\r]+$/;
const isBlank = (cell: string) => !/[^ \t]/.test(cell);

/** How the lines of all lists are split. */
export interface ColumnFormat {
  split(line: string): string[];
  /** The separator, if cells may be quoted. */
  readonly delimiter: string | undefined;
  /** Whether a quote in the middle of a cell is an error. */
  readonly csv: boolean;
  /** Contains `l` and `r` for the sides to trim. */
  readonly trim: string;
}

/** @throws PlumpError PLUMP_USAGE if the separator is invalid */
export function columnFormat({
  colsep,
  csv,
  header,
  trim = colsep === undefined ? 'n' : 'lr',
}: ColumnOptions): ColumnFormat {
  const separator = (colsep ?? (csv ? ',' : header ? '\t' : undefined))?.replace(/^\\t$/, '\t');
  if (csv && !/^(\\\W|[^"\\\n\r])$/.test(separator ?? ''))
    throw new PlumpError('PLUMP_USAGE', `with --csv, --colsep takes one character, not '${textOf(colsep ?? '')}'`);
  // Spreadsheets write commas and semicolons, and quote the cells that contain them.
  const delimiter = csv || separator === ',' || separator === ';' ? separator?.slice(-1) : undefined;
  return { split: separator === undefined ? (line) => [line] : splitterOf(separator), delimiter, csv, trim };
}

/** Reads the rows of one list. Without any of the options, a row has one cell. */
export class ColumnReader {
  readonly #lines: Lines;
  readonly #format: ColumnFormat;
  readonly #skipsBlankRows: boolean;
  #header: Row | undefined;
  #linesRead = 0;
  #rowsRead = 0;

  constructor(lines: Lines, format: ColumnFormat, skipsBlankRows: boolean) {
    this.#lines = lines;
    this.#format = format;
    this.#skipsBlankRows = skipsBlankRows;
  }

  /** The number of rows, or undefined while it is not known. Each unread line counts as one. */
  get count(): number | undefined {
    const { count } = this.#lines;
    return count === undefined ? undefined : count - this.#linesRead + this.#rowsRead;
  }

  /** Reads the names of the columns. Returns undefined if the list is empty. */
  async readHeader(): Promise<readonly string[] | undefined> {
    const row = await this.#nextRow(true);
    if (row === undefined) return undefined;
    const cells = row.cells.map((cell) => trimmed(cell, 'lr'));
    this.#header = { ...row, cells };
    return cells;
  }

  /** @throws PlumpError PLUMP_INPUT if the row is malformed or does not fit the header */
  async next(): Promise<Row | undefined> {
    const row = await this.#nextRow(this.#skipsBlankRows);
    if (row === undefined) return undefined;
    this.#rowsRead++;
    const cells = row.cells.map((cell) => trimmed(cell, this.#format.trim));
    const header = this.#header;
    if (header === undefined) return { ...row, cells };
    // A spreadsheet may add empty cells at the end of any row.
    const named = header.cells.findLastIndex((name) => name !== '') + 1;
    if (cells.length < named || !cells.slice(header.cells.length).every(isBlank))
      throw widthError(row, `the header has ${header.cells.length}`);
    return { ...row, cells: header.cells.map((_, at) => cells[at] ?? '') };
  }

  close(): void {
    this.#lines.close();
  }

  /** Editors leave blank lines behind, and an empty argument would turn `rm -r out/{}` into `rm -r out/`. */
  async #nextRow(skipsBlank: boolean): Promise<Row | undefined> {
    for (let line; (line = await this.#nextLine()) !== undefined; ) {
      const { location } = this.#lines;
      const cells = this.#hasQuotes(line) ? await this.#quotedCells(line, location) : this.#format.split(line);
      if (!skipsBlank || !cells.every(isBlank)) return { cells, location };
    }
    return undefined;
  }

  async #nextLine(): Promise<string | undefined> {
    const line = await this.#lines.next();
    if (line !== undefined) this.#linesRead++;
    return line;
  }

  #hasQuotes(line: string): boolean {
    const { csv, delimiter } = this.#format;
    if (csv) return line.includes('"');
    return delimiter !== undefined && (line.startsWith('"') || line.includes(`${delimiter}"`));
  }

  /** A quoted cell may continue over several lines. */
  async #quotedCells(first: string, location: string): Promise<string[]> {
    const { csv, delimiter = ',' } = this.#format;
    const format = { delimiter, record_delimiter: '\0', relax_quotes: !csv };
    const invalid = (problem: string) => {
      const hint = csv
        ? 'put the whole cell in quotes, and double those in it'
        : `--colsep '[${delimiter}]' takes quotes as text`;
      return new PlumpError('PLUMP_INPUT', `${location}: ${problem}`, { hint });
    };
    for (let [text, line] = [first, first]; ; text += `\n${line}`) {
      try {
        if (line.includes('"')) return parse(Buffer.from(text, 'latin1'), { ...format, encoding: 'latin1' })[0] ?? [];
      } catch (error) {
        if (!(error instanceof CsvError)) throw error;
        if (error.code !== 'CSV_QUOTE_NOT_CLOSED') throw invalid('a quote is in the middle of a cell');
      }
      const next = await this.#nextLine();
      if (next === undefined || text.length > MAX_ARGUMENT_BYTES) throw invalid('a quoted cell does not end');
      line = next;
    }
  }
}

/** @param expected completes "but …" */
export function widthError({ cells, location }: Row, expected: string): PlumpError {
  const columns = `${cells.length} column${cells.length === 1 ? '' : 's'}`;
  const hint = 'check the row, and that --colsep is the separator of the table';
  return new PlumpError('PLUMP_INPUT', `${location}: the row has ${columns}, but ${expected}`, { hint });
}

function trimmed(cell: string, sides: string): string {
  const left = sides.includes('l') ? cell.replace(LEADING_SPACE, '') : cell;
  return sides.includes('r') ? left.replace(TRAILING_SPACE, '') : left;
}

/** A single character stands for itself, and anything else is a regular expression. */
function splitterOf(separator: string): (line: string) => string[] {
  if (separator.length === 1) return (line) => line.split(separator);
  // \s must not match the byte 0xa0 either, so another character takes its place.
  const hide = (text: string) => text.replaceAll('\xa0', '\u0100');
  try {
    const pattern = new RegExp(hide(separator));
    if (!pattern.test('') && !/\[:\w+:\]/.test(separator))
      return (line) =>
        hide(line)
          .split(pattern)
          .map((cell = '') => cell.replaceAll('\u0100', '\xa0'));
  } catch {
    // The error below covers this too.
  }
  const takes = "a character or a JavaScript regular expression, as ';' or '\\s+'";
  throw new PlumpError('PLUMP_USAGE', `--colsep takes ${takes}, not '${textOf(separator)}'`);
}
