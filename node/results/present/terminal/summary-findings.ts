// The findings with which a terminal summary leads.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { heading, type TerminalPage } from './page.ts';
import { wrap } from './text.ts';

export function findingLines({ findings = [] }: Summary, page: TerminalPage): string[] {
  const lines = findings.flatMap(({ text }, index) =>
    wrap(sanitizeLine(text), page.truncateAt - 7).map((line, row) => `    ${row === 0 ? `${index + 1}.` : '  '} ${line}`),
  );
  return lines.length === 0 ? [] : [heading('FINDINGS', '', page), ...lines];
}
