// A table whose cells are arbitrary elements, and the controls that keep long or rarely read content out of the page.

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

export interface DataColumn<Row> {
  readonly title: ComponentChildren;
  /** The CSS class of the title and the cells, such as `number`. */
  readonly class?: string;
  readonly cell: (row: Row) => ComponentChildren;
  /** Returns a further class for one cell. */
  readonly tone?: (row: Row) => string;
}

interface DataTableProps<Row> {
  readonly caption: string;
  /** The first column names the rows. */
  readonly columns: readonly DataColumn<Row>[];
  readonly rows: readonly Row[];
  /** Needed if the rows can change their order. */
  readonly keyOf?: (row: Row, index: number) => string | number;
}

export function DataTable<Row>({ caption, columns, rows, keyOf = (_row, index) => index }: DataTableProps<Row>) {
  const [nameColumn, ...valueColumns] = columns;
  return (
    <table>
      <caption class="hidden">{caption}</caption>
      <thead>
        <tr>
          {columns.map((column, index) => (
            <th scope="col" key={index} class={column.class}>
              {column.title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, rowIndex) => (
          <tr key={keyOf(row, rowIndex)}>
            <th scope="row">{nameColumn?.cell(row)}</th>
            {valueColumns.map((column, index) => (
              <td key={index} class={`${column.class ?? ''} ${column.tone?.(row) ?? ''}`}>
                {column.cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Returns the first `count` rows, and a button that reveals the others. */
export function useFirstRows<Row>(rows: readonly Row[], count: number): [shown: readonly Row[], button: ComponentChildren] {
  const [showsAll, setShowsAll] = useState(false);
  const shown = showsAll ? rows : rows.slice(0, count);
  const button = (
    <button type="button" class="link" onClick={() => setShowsAll(true)}>
      Show all {rows.length}
    </button>
  );
  return [shown, shown.length < rows.length && button];
}

/** Renders its children only while it is open. */
export function LazyDetails(props: { class: string; summary: ComponentChildren; children: ComponentChildren }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <details class={props.class} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{props.summary}</summary>
      {isOpen && props.children}
    </details>
  );
}

/** Folds the table that makes a chart accessible. */
export function TableOfChart({ title, children }: { title: string; children: ComponentChildren }) {
  const summary = (
    <>
      Table<span class="hidden"> of {title}</span>
    </>
  );
  return (
    <LazyDetails class="table-behind" summary={summary}>
      <div class="scroll">{children}</div>
    </LazyDetails>
  );
}
