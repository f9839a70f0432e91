// The findings with which a terminal summary leads.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { findingTexts } from '../view/incidents.ts';
import { heading, type TerminalPage } from './page.ts';
import { wrap } from './text.ts';

export function findingLines(summary: Summary, page: TerminalPage): string[] {
  const lines = findingTexts(summary).flatMap((text, index) =>
    wrap(sanitizeLine(text), page.truncateAt - 7).map((line, row) => `    ${row === 0 ? `${index + 1}.` : '  '} ${line}`),
  );
  return lines.length === 0 ? [] : [heading('FINDINGS', '', page), ...lines];
}
