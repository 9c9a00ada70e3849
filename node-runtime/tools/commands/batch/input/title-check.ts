// Notices a title that has as many cells as the header below it. The real header then looks like a job.
import { textOf } from '../../../../common/base/byte-text.ts';
import { withoutControls } from '../../../../common/base/controls.ts';
import { PlumpError } from '../../../../common/base/errors.ts';
import { isBlank, type Row, trimmed } from './row-parser.ts';

/** They are few, so that the error comes before the first job. */
const MAX_ROWS = 10;
const NUMBER = /^[-+]?(?:\d+(?:[.,]\d*)?|[.,]\d+)(?:e[-+]?\d+)?$/i;
/** The words that ordinary columns of numbers contain. */
const NO_VALUE = /^(?:|[-?.]|#?n\/?a|nan|null|nil|none|[-+]?inf(?:inity)?|auto|default|all|off|true|false)$/i;

/** Looks for a first row without numbers, in which a word stands above a column of numbers. */
export class TitleCheck {
  readonly #header: Row;
  #first: Row | undefined;
  /** The columns that have a word in the first row and none below it, and whether they have a number. */
  readonly #columns = new Map<number, boolean>();
  #rows = 0;

  constructor(header: Row) {
    this.#header = header;
  }

  /** @throws PlumpError PLUMP_INPUT */
  add(row: Row): void {
    if (this.#first !== undefined && this.#columns.size === 0) return;
    const cells = row.cells.map((cell) => trimmed(cell, 'lr'));
    if (this.#first === undefined) {
      this.#first = row;
      if (cells.some((cell) => NUMBER.test(cell))) return;
      for (const [at, cell] of cells.entries()) if (!NO_VALUE.test(cell)) this.#columns.set(at, false);
      return;
    }
    for (const at of this.#columns.keys())
      if (NUMBER.test(cells[at] ?? '')) this.#columns.set(at, true);
      else if (!NO_VALUE.test(cells[at] ?? '')) this.#columns.delete(at);
    if (++this.#rows === MAX_ROWS) this.end();
  }

  /** Judges the rows so far. @throws PlumpError PLUMP_INPUT if the table has two readings */
  end(): void {
    const hasNumbers = [...this.#columns.values()].includes(true);
    this.#columns.clear();
    if (!hasNumbers) return;
    const name = withoutControls(textOf(this.#header.cells.find((cell) => !isBlank(cell)) ?? '')).slice(0, 80);
    const problem = `the row has words above numbers, so it could be the header, and ${this.#header.location} a title`;
    throw new PlumpError('PLUMP_INPUT', `${this.#first?.location}: ${problem}`, {
      hint: `remove the title, or confirm the header by using one of its names in the command, as in {${name}}`,
    });
  }
}
