// A table that sorts by any column, and shows a long list in parts.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

/** The browser lays out every row on every update, so a long table starts with only this many. */
const ROWS_PER_PART = 60;
const COLLATOR = new Intl.Collator(undefined, { numeric: true });

export interface Column<T> {
  readonly title: string;
  /** The value to sort by, and to show unless the column has `cell`. */
  value(row: T): string | number;
  cell?(row: T): ComponentChildren;
  /** `number` aligns to the right, `wide` takes the remaining width, and `extra` is hidden on a phone. */
  readonly kind?: string;
}

interface TableProps<T> {
  readonly label: string;
  readonly columns: readonly Column<T>[];
  readonly rows: readonly T[];
  keyOf(row: T): string | number;
}

export function SortedTable<T>({ label, columns, rows, keyOf }: TableProps<T>) {
  const [order, setOrder] = useState({ title: columns[0]?.title, sign: 1 });
  const [limit, setLimit] = useState(ROWS_PER_PART);
  const sorted = columns.find(({ title }) => title === order.title);
  const compare = (a: T, b: T) => {
    const [first = 0, second = 0] = [sorted?.value(a), sorted?.value(b)];
    return order.sign * (typeof first === 'number' ? first - Number(second) : COLLATOR.compare(first, String(second)));
  };
  const heading = ({ title, kind }: Column<T>) => (
    <th
      key={title}
      scope="col"
      class={kind}
      aria-sort={title !== order.title ? undefined : order.sign > 0 ? 'ascending' : 'descending'}
    >
      <button type="button" onClick={() => setOrder({ title, sign: title === order.title ? -order.sign : 1 })}>
        {title}
      </button>
    </th>
  );
  const line = (row: T) => (
    <tr key={keyOf(row)}>
      {columns.map(({ title, kind, cell, value }) => (
        <td key={title} class={kind}>
          {(cell ?? value)(row)}
        </td>
      ))}
    </tr>
  );
  return (
    <>
      <table aria-label={label}>
        <thead>
          <tr>{columns.map(heading)}</tr>
        </thead>
        <tbody>{rows.toSorted(compare).slice(0, limit).map(line)}</tbody>
      </table>
      {rows.length > limit && (
        <button
          type="button"
          class="more"
          onClick={() => setLimit(2 * limit)}
        >{`Show more (${limit} of ${rows.length})`}</button>
      )}
    </>
  );
}
