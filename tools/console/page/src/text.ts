// How figures and foreign texts look on the page: short numbers with units, clocks, and texts with their control
// characters made visible. Pure. What comes in may be hostile: nothing here makes markup, and direction overrides are
// shown as what they are, so that a name cannot turn around the text beside it.

import type { MetricUnit } from '../../../../node/report/stats-types.ts';
import * as units from '../../../../node/report/units.ts';

export const NONE = '–';

/** Live values can be missing or not finite. */
const orNone =
  <Rest extends unknown[]>(format: (value: number, ...rest: Rest) => string) =>
  (value: number | null | undefined, ...rest: Rest): string =>
    value === null || value === undefined || !Number.isFinite(value) ? NONE : format(value, ...rest);

export const formatCount = orNone(units.formatCompact);
export const formatMs = orNone(units.formatMs);
export const formatClock = orNone(units.formatOffset);
export const formatShare = orNone(units.formatPercent);
export const formatUsd = orNone(units.formatUsd);
export const formatBytes = orNone(units.formatBytes);

/** Formats a value in the unit that its metric declares. */
export const formatUnit = orNone((value, unit: MetricUnit) =>
  unit === 'count' ? units.formatCompact(value) : units.formatValue(value, unit),
);

/**
 * What writes nothing, turns writing around or parts lines: by number, but for the selector that every emoji carries.
 * Half a pair is no character at all.
 */
const invisible = /(?!\ufe0f)[\p{Default_Ignorable_Code_Point}\p{Surrogate}\u2028-\u202e\u2066-\u2069\u061c\ufff9-\ufffb\u2800\u00ad]/gu;
const control = /[\u0000-\u001f\u007f-\u009f]/g;
/** More marks on one letter than any script has climb over the lines above. */
const piled = /(\p{Mark}{4})(\p{Mark}+)/gu;

/** Of a text that no caller cuts; a name of a megabyte would be the whole page. */
export const SHOWN_MAX = 300;

/**
 * A foreign text as it may be shown: ESC becomes ␛, a newline ␊, and so on; at most `max` characters of it, with how
 * many are left out.
 */
export function shown(text: string, max = SHOWN_MAX): string {
  const short = cut(text, max);
  const visible = (short ?? text)
    .replace(control, (one) => {
      const code = one.charCodeAt(0);
      return code < 0x20 ? String.fromCharCode(0x2400 + code) : code === 0x7f ? '␡' : `⟨${code.toString(16)}⟩`;
    })
    .replace(invisible, (one) => `⟨${(one.codePointAt(0) ?? 0).toString(16)}⟩`)
    .replace(piled, (_all, marks: string, more: string) => `${marks}⟨${[...more].length} marks⟩`);
  return short === null ? visible : `${visible}… (${text.length - short.length} more)`;
}

/** At most `max` characters of it, whole code points; null when nothing is cut. */
export function cut(text: string, max: number): string | null {
  if (text.length <= max) return null;
  const end = /[\ud800-\udbff]/.test(text[max - 1] ?? '') ? max - 1 : max;
  return text.slice(0, end);
}

/** Of a name in a table, where that tells it from the others: a few lines on a phone. */
const NAME_LENGTH = 80;
/** Behind the first difference of two names, so that it is seen as one. */
const DIFFERENCE_SHOWN = 12;

/** How much of each name is shown, so that no two rows look the same. */
export function nameLengthOf(rows: readonly { readonly name: string }[]): number {
  const sorted = [...new Set(rows.map(({ name }) => name))].sort();
  const needed = sorted.map((name, index) => {
    const before = sorted[index - 1] ?? '';
    let same = 0;
    while (same < name.length && name[same] === before[same]) same += 1;
    return same < NAME_LENGTH ? 0 : same + DIFFERENCE_SHOWN;
  });
  return Math.min(SHOWN_MAX, Math.max(NAME_LENGTH, ...needed));
}

const LONG_WORD = /\S{13}/;
const PIECE = /.{1,20}/gsu;

/**
 * The text in pieces between which a line may end: behind the dots and dashes of long names, and within words that have
 * none. A cell of a table is then as wide as a piece, not as a letter.
 */
export function pieces(text: string): readonly string[] {
  if (!LONG_WORD.test(text)) return [text];
  return text.split(/(?<=\s)(?=\S{13})|(?<=\S{13}\s)/).flatMap((part) => {
    if (!LONG_WORD.test(part)) return [part];
    return part.split(/(?<=[_./:,;=&?}])(?=[^\s_./:,;=&?}])/).flatMap((name) => name.match(PIECE) ?? []);
  });
}
