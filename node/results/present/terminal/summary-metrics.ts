// The thresholds and the metrics in a terminal summary.

import type { Summary } from '../../schemas/summary-types.ts';
import { metricTables } from '../view/metrics.ts';
import { outcomeOf } from '../view/outcome.ts';
import { isMet, thresholdTable } from '../view/run.ts';
import { omittedLines, type TerminalPage } from './page.ts';
import { alignedTables, firstColumnWidth, sectionHeading, sectionLines } from './sections.ts';

const GROUPS_SHOWN = 8;

/**
 * With more than `rowsMax` thresholds, those that are not met come first and the others fill the remaining rows. A
 * threshold that is not met is always listed, with its whole selector.
 */
export function thresholdLines({ thresholds, verdict }: Summary, page: TerminalPage, rowsMax = Number.POSITIVE_INFINITY): string[] {
  const unmet = thresholds.filter((result) => !isMet(result));
  const shown =
    thresholds.length <= rowsMax ? thresholds : [...unmet, ...thresholds.filter(isMet)].slice(0, Math.max(rowsMax - 1, unmet.length));
  const section = thresholdTable(thresholds, shown);
  const note = outcomeOf(verdict) === 'tainted' ? `${section.note}, but not reliable` : section.note;
  return [
    ...sectionLines({ ...section, note }, page, { isWrapped: true }),
    ...omittedLines(thresholds.length - shown.length, 'met threshold', page),
  ];
}

/** Returns one section for each category. The columns are aligned across all sections. */
export function categoryLines({ categories }: Pick<Summary, 'categories'>, page: TerminalPage): string[][] {
  const tables = categories.map(({ metrics }) => metricTables(metrics, GROUPS_SHOWN));
  const byKind = (['trends', 'scores', 'scalars'] as const).map((kind) => tables.map((categoryTables) => categoryTables[kind]));
  const flexibleWidthMin = firstColumnWidth(byKind.flat());
  const drawn = byKind.map((tablesOfKind) => alignedTables(tablesOfKind, page, { flexibleWidthMin }));
  return categories.map(({ category }, index) => [
    sectionHeading({ title: category }, page),
    ...drawn.flatMap((lines) => lines[index] ?? []),
  ]);
}
