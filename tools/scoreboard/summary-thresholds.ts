// The thresholds section of a summary. A threshold that is not met is always listed, with its whole selector.

import type { Summary } from '../../node/report/summary-types.ts';
import { heading, more, type Page } from './page.ts';
import { renderTable } from './table.ts';
import { isMet, metText, THRESHOLD_COLUMNS, thresholdRow } from './threshold-lines.ts';

/** With more than `rowsMax` thresholds, those that are not met come first and the others fill the remaining rows. */
export function thresholdLines({ thresholds }: Summary, page: Page, rowsMax = Number.POSITIVE_INFINITY): string[] {
  if (thresholds.length === 0) return [];
  const { style, edge } = page;
  const unmet = thresholds.filter((result) => !isMet(result));
  const shown =
    thresholds.length <= rowsMax ? thresholds : [...unmet, ...thresholds.filter(isMet)].slice(0, Math.max(rowsMax - 1, unmet.length));
  return [
    heading('THRESHOLDS', metText(thresholds), page),
    ...renderTable(
      { columns: THRESHOLD_COLUMNS, width: edge - 2, indent: 4, paintTitle: style.dim, hasTitles: false, isWrapped: true },
      shown.map((result) => thresholdRow(result, style)),
    ),
    ...more(thresholds.length - shown.length, 'met threshold', page),
  ];
}
