// Formats numbers and untrusted text for the page. The number formats are those of node/stats/units.ts. Nothing here
// produces markup.

import { DISPLAY_LENGTH_MAX, displayText, truncateText } from '../../../../results/present/view/display-text.ts';
import type { MetricUnit } from '../../../../stats/stats-types.ts';
import * as units from '../../../../stats/units.ts';

export { DISPLAY_LENGTH_MAX, displayText, truncateText };

export const NONE = '–';

/** Live values can be missing or not finite. */
const orNone =
  <Rest extends unknown[]>(format: (value: number, ...rest: Rest) => string) =>
  (value: number | null | undefined, ...rest: Rest): string =>
    value === null || value === undefined || !Number.isFinite(value) ? NONE : format(value, ...rest);

export const displayCount = orNone(units.formatCompact);
export const displayMs = orNone(units.formatMs);
export const displayOffset = orNone(units.formatOffset);
export const displayPercent = orNone(units.formatPercent);
export const displayUsd = orNone(units.formatUsd);
export const displayBytes = orNone(units.formatBytes);

/** Formats a value in the unit that its metric declares. */
export const displayValue = orNone((value, unit: MetricUnit) =>
  unit === 'count' ? units.formatCompact(value) : units.formatValue(value, unit),
);

/** Length at which a name in a table is truncated, unless more is needed to distinguish it. This is a few lines on a phone. */
const NAME_LENGTH = 80;
/** Number of characters shown after the first difference between two names, so that the difference is noticeable. */
const DIFFERENCE_SHOWN = 12;

/** Returns the length to which names can be truncated while all rows stay distinguishable. */
export function nameLengthOf(rows: readonly { readonly name: string }[]): number {
  const sorted = [...new Set(rows.map(({ name }) => name))].sort();
  const neededLengths = sorted.map((name, index) => {
    const previous = sorted[index - 1] ?? '';
    let commonLength = 0;
    while (commonLength < name.length && name[commonLength] === previous[commonLength]) commonLength += 1;
    return commonLength < NAME_LENGTH ? 0 : commonLength + DIFFERENCE_SHOWN;
  });
  return Math.min(DISPLAY_LENGTH_MAX, Math.max(NAME_LENGTH, ...neededLengths));
}

/** Like `truncateText`, but ends with a whole word, unless that would lose half of the text. */
export function truncateSentence(text: string, max: number): string | null {
  const truncated = truncateText(text, max);
  if (truncated === null) return null;
  const wordEnd = text.lastIndexOf(' ', max);
  return wordEnd > max / 2 ? text.slice(0, wordEnd) : truncated;
}

const LONG_WORD = /\S{13}/;
const SEGMENT = /.{1,20}/gsu;

/**
 * Splits text at the positions where a line may break: after the punctuation in long names, and inside long words
 * without any. A table cell is then at least as wide as a segment, instead of a single letter.
 */
export function breakableSegments(text: string): readonly string[] {
  if (!LONG_WORD.test(text)) return [text];
  return text.split(/(?<=\s)(?=\S{13})|(?<=\S{13}\s)/).flatMap((part) => {
    if (!LONG_WORD.test(part)) return [part];
    return part.split(/(?<=[_./:,;=&?}])(?=[^\s_./:,;=&?}])/).flatMap((name) => name.match(SEGMENT) ?? []);
  });
}

/** Follows the number of active users. An arrival rate plans no such number, and its users can exceed the plan of the other groups. */
export function plannedUsersText(active: number, planned: number): string {
  if (planned === 0) return 'active';
  return active > planned ? `(${displayCount(planned)} planned)` : `of ${displayCount(planned)} planned`;
}
