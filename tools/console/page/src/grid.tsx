// A table of a report: texts to the left, figures to the right, and its first rows until all are asked for.

import { useState } from 'preact/hooks';
import { Text } from './parts.tsx';

const ROWS_FIRST = 24;

export function Grid(props: { caption: string; head: readonly string[]; rows: readonly (readonly string[])[]; texts?: number }) {
  const { caption, head, rows, texts = 1 } = props;
  const [isAll, setAll] = useState(false);
  const shownRows = isAll ? rows : rows.slice(0, ROWS_FIRST);
  return (
    <div class="scroll">
      <table>
        <caption class="hidden">{caption}</caption>
        <thead>
          <tr>
            {head.map((name, column) => (
              <th scope="col" key={name} class={column < texts ? '' : 'number'}>
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {shownRows.map((cells, row) => (
            // Rows of a report stay where they are
            <tr key={row}>
              {cells.map((cell, column) => {
                const Cell = column === 0 ? 'th' : 'td';
                return (
                  <Cell key={head[column]} class={column < texts ? '' : 'number'} {...(column === 0 ? { scope: 'row' } : {})}>
                    <Text text={cell} max={column < texts ? 80 : 40} />
                  </Cell>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > shownRows.length && (
        <button type="button" class="link" onClick={() => setAll(true)}>
          Show all {rows.length}
        </button>
      )}
    </div>
  );
}
