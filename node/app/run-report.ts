// Prints the summary at the end of a run, also after an abort: compact, full, or as JSON. If the coordinator was lost
// before it wrote a report, only the reason is printed.

import { relative, resolve, sep } from 'node:path';
import { Option } from 'commander';
import { columns, err, isTty, out, print, write } from '../adapters/terminal.ts';
import { renderCompactSummary, renderSummary } from '../results/present/terminal/summary.ts';
import type { Summary } from '../results/schemas/summary-types.ts';

/** Width of summary.txt. */
const FILE_COLUMNS = 110;

const RENDERERS = { compact: renderCompactSummary, full: renderSummary } as const;
export type SummaryMode = keyof typeof RENDERERS;

export const summaryModeOption = (description = 'how much the summary shows; summary.txt is always full'): Option =>
  new Option('--summary-mode <mode>', description).choices(Object.keys(RENDERERS)).default('compact').env('QUILT_SUMMARY_MODE');

/** Returns the content of summary.txt, which is always the full summary. */
export const summaryText = (summary: Summary): string =>
  `${renderSummary(summary, { color: false, columns: FILE_COLUMNS, isUnlimitedWidth: true }).join('\n')}\n`;

interface SummaryOptions {
  readonly json: boolean;
  readonly color: boolean;
  readonly mode?: SummaryMode;
}

export function showSummary(summary: Summary | null, message: string, { json, mode = 'compact', ...format }: SummaryOptions): void {
  if (json) {
    out(JSON.stringify(summary ?? { verdict: null, message }));
    return;
  }
  if (summary === null) err(`no report: ${message}`);
  else write(`${RENDERERS[mode](summary, { ...format, columns: columns(), isUnlimitedWidth: !isTty() }).join('\n')}\n`);
}

/** Prints the last line of the summary. */
export function showReportPath(path: string, { json }: { readonly json?: boolean | undefined }): void {
  const relativePath = relative('.', path);
  (json ? err : print)(`Report: ${relativePath.startsWith(`..${sep}`) ? resolve(path) : relativePath}`);
}
