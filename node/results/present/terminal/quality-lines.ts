// Formats media and streaming quality as one line per endpoint type, for the compact summary and the live view.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { formatValue } from '../../../stats/units.ts';
import type { TypeQuality } from '../../schemas/summary-types.ts';
import type { Style } from './style.ts';
import { displayWidth, padRight, wrapItems } from './text.ts';

/** Returns the lines of each type, not indented. Values that do not fit in `width` columns continue on the next line. */
export function qualityLines(quality: readonly TypeQuality[], width: number, style: Style): string[][] {
  const typeWidth = Math.max(0, ...quality.map(({ type }) => displayWidth(sanitizeLine(type))));
  return quality.map(({ type, values }) => {
    const items = values.map(({ label, value, unit }) => `${sanitizeLine(label)} ${formatValue(value, unit)}`);
    return wrapItems(items, width - typeWidth - 2).map(
      (line, index) => `${padRight(index === 0 ? style.name(sanitizeLine(type)) : '', typeWidth)}  ${line}`,
    );
  });
}
