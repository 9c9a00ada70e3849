// Reads the rows of one list, without the blank ones, and checks them against its header.
import { PlumpError } from '../../../../common/base/errors.ts';
import { type ColumnOptions, isBlank, type Lines, type Row, RowParser, trimmed } from './row-parser.ts';
import { TitleCheck } from './title-check.ts';

export const TITLE_HINT = 'the header must be the first line, so remove a title above it';

export interface ListKind {
  /** The lines are those of a text file, and not words or NUL-terminated names. */
  readonly isText: boolean;
  readonly isPaired: boolean;
}

/** Without any of the options, a row has one cell. */
export class ColumnReader {
  readonly #lines: Lines;
  readonly #parser: RowParser;
  readonly #kind: ListKind;
  #header: Row | undefined;
  /** A row that has been read ahead, and the blank ones before it. */
  #ahead: { readonly row: Row; readonly blank: Row; blanks: number } | undefined;
  #rowsRead = 0;
  #blankEnd: Row | undefined;
  #titleCheck: TitleCheck | undefined;

  constructor(lines: Lines, options: ColumnOptions, kind: ListKind) {
    this.#lines = lines;
    this.#parser = new RowParser(lines, options, kind.isText);
    this.#kind = kind;
  }

  /** The number of rows, or undefined while it is not known. Each unread line counts as one. */
  get count(): number | undefined {
    const { count } = this.#lines;
    return count === undefined ? undefined : count - this.#parser.linesRead + this.#rowsRead;
  }

  get endsBlank(): boolean {
    return this.#blankEnd !== undefined;
  }

  /** Reads the names of the columns. Returns undefined if the list is empty. */
  async readHeader(): Promise<readonly string[] | undefined> {
    const { row } = await this.#skipBlankRows();
    if (row === undefined) return undefined;
    const cells = row.cells.map((cell) => trimmed(cell, 'lr'));
    this.#header = { ...row, cells };
    return cells;
  }

  /** The header of a file could be a title, unless the command uses one of its names. */
  suspectTitle(usedNames: readonly string[]): void {
    const header = this.#kind.isText ? this.#header : undefined;
    if (header?.cells.some((name) => usedNames.includes(name)) === false) this.#titleCheck = new TitleCheck(header);
  }

  /** Call it when no further row is needed. @throws PlumpError PLUMP_INPUT if the header may be a title */
  checkTitle(): void {
    this.#titleCheck?.end();
  }

  /** @throws PlumpError PLUMP_INPUT if the row is malformed or does not fit the header */
  async next(): Promise<Row | undefined> {
    const row = await this.#nextRow();
    const header = this.#header;
    if (row === undefined || header === undefined) return row;
    // A spreadsheet may add empty cells at the end of any row, and so also to a title.
    const { cells } = row;
    const named = header.cells.findLastIndex((name) => name !== '') + 1;
    if (named === 1 && !cells.slice(1).every(isBlank))
      throw widthError(row, `the header at ${header.location} has one name`, TITLE_HINT);
    if (cells.length < named || !cells.slice(header.cells.length).every(isBlank))
      throw widthError(row, `the header has ${header.cells.length}`);
    this.#titleCheck?.add(row);
    return { ...row, cells: header.cells.map((_, at) => cells[at] ?? '') };
  }

  /** Call it if this list has ended and its partner goes on. @throws PlumpError PLUMP_INPUT if that has two readings */
  checkEnd(): void {
    if (this.#blankEnd !== undefined) throw blankLineError(this.#blankEnd, 'last');
  }

  close(): void {
    this.#lines.close();
  }

  /**
   * Editors leave blank lines behind, and an empty argument would turn `rm -r out/{}` into `rm -r out/`. In a pair of
   * lists only those at the end are dropped, because any other would shift the later lines against their partners.
   */
  async #nextRow(): Promise<Row | undefined> {
    if (this.#ahead === undefined) {
      const { isText, isPaired } = this.#kind;
      const { row, blank, blanks = 0 } = isText ? await this.#skipBlankRows() : { row: await this.#parser.next() };
      if (row === undefined) {
        this.#blankEnd ??= blank;
        return undefined;
      }
      if (isPaired && blank !== undefined && this.#rowsRead === 0) throw blankLineError(blank, 'first');
      this.#ahead = { row, blank: blank ?? row, blanks: isPaired ? blanks : 0 };
      this.#rowsRead += 1 + this.#ahead.blanks;
    }
    const { row, blank } = this.#ahead;
    if (this.#ahead.blanks-- > 0) return blank;
    this.#ahead = undefined;
    return row;
  }

  async #skipBlankRows(): Promise<{ row: Row | undefined; blank?: Row | undefined; blanks?: number }> {
    let blank: Row | undefined;
    for (let blanks = 0; ; blanks++) {
      const row = await this.#parser.next();
      if (row?.cells.every(isBlank) !== true) return { row, blank, blanks };
      blank ??= row;
    }
  }
}

function blankLineError({ location }: Row, which: 'first' | 'last'): PlumpError {
  const problem = `the ${which} line of a paired list is empty, so it could be a value or a slip`;
  return new PlumpError('PLUMP_INPUT', `${location}: ${problem}`, {
    hint: 'remove the line, or keep the empty value by putting both lists into one table',
  });
}

/** @param expected completes "but …" */
export function widthError(
  { cells, location }: Row,
  expected: string,
  hint = 'check the row, and the separator of the table, which --colsep can name',
): PlumpError {
  const columns = `${cells.length} column${cells.length === 1 ? '' : 's'}`;
  return new PlumpError('PLUMP_INPUT', `${location}: the row has ${columns}, but ${expected}`, { hint });
}
