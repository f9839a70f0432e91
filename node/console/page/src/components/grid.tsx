// Draws the tables of node/results/present/view, and plain tables of texts. A long table shows its first rows and a button that
// reveals the rest.

import { useState } from 'preact/hooks';
import { type CellTone, isNumeric, type Table, type TableSection, webTable } from '../../../../results/present/view/table.ts';
import { displayText, nameLengthOf } from '../state/text.ts';
import { Card, UntrustedText } from './components.tsx';
import { ExampleLink } from './examples.tsx';

const INITIAL_ROWS = 24;
/** Number of characters after which a numeric cell is truncated. */
const NUMBER_LENGTH_MAX = 40;
const TONE_CLASSES: Readonly<Record<CellTone, string>> = { good: 'good', warn: 'warn', bad: 'bad', dim: 'dim', name: '' };

/** Leaves percentiles and metric names, such as `p95` and `http_reqs`, as they are. */
const capitalize = (title: string): string => (/^p\d|_/.test(title) ? title : title.replace(/^cpu|^./, (first) => first.toUpperCase()));

export function TableView({ caption, table, initialRows = INITIAL_ROWS }: { caption: string; table: Table; initialRows?: number }) {
  const [showsAll, setShowsAll] = useState(false);
  const { columns, rows } = webTable(table);
  const shownCount = showsAll ? rows.length : initialRows;
  const firstTextColumn = columns.findIndex(({ kind }) => kind === 'text' || kind === 'prose');
  const nameColumn = Math.max(0, firstTextColumn);
  const nameLength = nameLengthOf(rows.map((cells) => ({ name: cells[nameColumn]?.text ?? '' })));
  const numeric = columns.map(isNumeric);
  return (
    <div class="scroll">
      <table>
        <caption class="hidden">{caption}</caption>
        <thead>
          <tr>
            {columns.map(({ title }, column) => (
              <th scope="col" key={title} class={numeric[column] ? 'number' : ''}>
                {displayText(capitalize(title))}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((cells, row) => (
            // The rows never reorder independently of their content, so the index is a safe key.
            <tr key={row} class={row < shownCount ? undefined : 'print-only'}>
              {cells.map(({ text, note, examples, chartsId, tone = 'name' }, column) => {
                const Cell = column === nameColumn ? 'th' : 'td';
                const classes = `${numeric[column] ? 'number' : ''} ${TONE_CLASSES[tone]}`.trim();
                const lengthMax = numeric[column] ? NUMBER_LENGTH_MAX : nameLength;
                const content = <UntrustedText text={text} max={lengthMax} />;
                // A truncated text has a button of its own, and buttons cannot be nested.
                const isLink = examples !== undefined && text.length <= lengthMax;
                return (
                  <Cell key={columns[column]?.title} class={classes} {...(column === nameColumn ? { scope: 'row' } : {})}>
                    {isLink && <ExampleLink query={examples}>{content}</ExampleLink>}
                    {!isLink && (chartsId === undefined || text.length > lengthMax) && content}
                    {chartsId !== undefined && (
                      <button type="button" class="ex-link" title="Show charts" popovertarget={chartsId}>
                        {text.length <= lengthMax ? content : 'charts'}
                      </button>
                    )}
                    {note !== '' && <span class="dim"> {displayText(note, 48)}</span>}
                  </Cell>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > shownCount && (
        <button type="button" class="link screen-only" onClick={() => setShowsAll(true)}>
          Show all {rows.length}
        </button>
      )}
    </div>
  );
}

/** Draws a section as a card, or nothing if it has no rows. */
export function TableCard({ section, id, initialRows = INITIAL_ROWS }: { section: TableSection; id: string; initialRows?: number }) {
  if (section.rows.length === 0) return null;
  const title = displayText(capitalize(section.title));
  return (
    <Card title={title} id={id} aside={section.note ? <span class="dim">{section.note}</span> : null}>
      <TableView caption={title} table={section} initialRows={initialRows} />
    </Card>
  );
}

/** The first `texts` columns hold text, and the others numbers. */
export function Grid(props: { caption: string; head: readonly string[]; rows: readonly (readonly string[])[]; texts?: number }) {
  const { caption, head, rows, texts = 1 } = props;
  const columns = head.map((title, column) => ({ title, kind: column < texts ? ('text' as const) : ('number' as const) }));
  return <TableView caption={caption} table={{ columns, rows: rows.map((row) => row.map((text) => ({ text }))) }} />;
}
