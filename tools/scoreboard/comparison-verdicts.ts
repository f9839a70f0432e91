// Which differences between two runs are real, above the tables of all figures: what differs, and each request's p95.

import { clean } from '../../node/base/clean-text.ts';
import type { Comparison } from '../../node/report/compare-runs.ts';
import {
  comparisonSentence,
  DIFFERENCE_HEADS,
  differenceCells,
  differenceName,
  leadingDifferences,
} from '../../node/report/compare-words.ts';
import { heading, type Page } from './page.ts';
import { type Column, type Row, renderTable } from './table.ts';
import { wrap } from './text.ts';

const ROWS_SHOWN = 30;

const COLUMNS: readonly Column[] = [
  { title: '', align: 'left', isFlexible: true },
  ...DIFFERENCE_HEADS.map((title): Column => ({ title, align: 'right', ...(title === 'first' ? { optional: 1 } : {}) })),
  { title: '', align: 'left' },
];

export function verdictLines(comparison: Comparison, page: Page): string[] {
  const { style, edge } = page;
  const paints = { worse: style.bad, better: style.good, changed: style.warn, 'cannot tell': style.dim, same: style.dim };
  const rows = leadingDifferences(comparison)
    .slice(0, ROWS_SHOWN)
    .map(
      (each): Row => [
        { text: clean(differenceName(each)), paint: style.name },
        ...differenceCells(each).map((text) => ({ text })),
        { text: each.verdict, paint: paints[each.verdict] },
      ],
    );
  const table = { columns: COLUMNS, width: edge - 2, indent: 4, paintTitle: style.dim, hasTitles: true };
  const more = comparison.differences.length - rows.length;
  return [
    heading('DIFFERENCES', comparisonSentence(comparison), page),
    ...comparison.notes.flatMap((note) =>
      wrap(clean(note), edge - 6).map((line, index) => style.warn(`  ${index === 0 ? '!' : ' '} ${line}`)),
    ),
    ...(rows.length === 0 ? [] : renderTable(table, rows)),
    ...(more === 0 ? [] : [style.dim(`    … ${more} more with compare --out html=FILE or --json`)]),
    '',
  ];
}
