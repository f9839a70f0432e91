// The end of a run, for a person: verdict and why, thresholds, requests, delivered against planned load, results by
// category, errors, nodes, events, files, and the verdict again. Sections that have nothing to say are left out. Pure: a
// summary, a width and a style give lines; the figures themselves are report/summary.ts.

import { clean } from '../../node/base/clean-text.ts';
import type { Reason, Summary, ThresholdResult } from '../../node/report/summary-types.ts';
import { formatCount, formatMeasured, formatUsd } from '../../node/report/units.ts';
import { outcomeOf, ranText } from './outcome.ts';
import { createPage, heading, type Page, type PageFormat } from './page.ts';
import { artifactLines } from './summary-artifacts.ts';
import { closingLines } from './summary-closing.ts';
import { hostLines, impactLines, stuckLines } from './summary-faults.ts';
import { errorLines, eventLines, nodeLines } from './summary-health.ts';
import { loadLines } from './summary-load.ts';
import { placeLines } from './summary-places.ts';
import { requestLines } from './summary-requests.ts';
import { categoryLines } from './summary-results.ts';
import { browserLines, pairLines } from './summary-webrtc.ts';
import { renderTable } from './table.ts';
import { spread, truncate, wrap } from './text.ts';

const COLUMNS_MAX = 140;

const MEANING = { pass: 'good', fail: 'bad', tainted: 'warn', stopped: 'warn' } as const;

function verdictLines({ verdict, run }: Summary, page: Page): string[] {
  const { style, width, edge } = page;
  const outcome = outcomeOf(verdict);
  const ran = run.madeAloneBy === undefined ? ranText(run) : `as ${clean(run.madeAloneBy)} alone saw it · ${ranText(run)}`;
  const facts = style.dim(`${ran} · run ${clean(run.runId)} · exit ${verdict.exitCode}`);
  const paint = { fail: style.bad, taint: style.warn, note: style.dim };
  const bullet = ({ level, message }: Reason): string[] =>
    wrap(clean(message), edge - 6).map(
      (line, index) => `  ${paint[level](index === 0 ? '•' : ' ')} ${level === 'note' ? style.dim(line) : line}`,
    );
  return [
    spread(
      ` ${style.badge(outcome.toUpperCase(), MEANING[outcome])} ${style.bold(truncate(clean(run.scenario), 40))}`,
      `${facts}  `,
      width,
    ),
    ...verdict.reasons.flatMap(bullet),
  ];
}

const SIGNS = { pass: '✓', fail: '✗', 'no-samples': '?' } as const;

function thresholdLines({ thresholds }: Summary, page: Page): string[] {
  if (thresholds.length === 0) return [];
  const { style, edge } = page;
  const paint = (result: ThresholdResult) => (result.state === 'pass' ? style.good : style.bad);
  const rows = thresholds.map((result) => [
    { text: SIGNS[result.state], paint: paint(result) },
    { text: clean(result.selector) },
    { text: clean(result.expression), paint: style.dim },
    { text: observedText(result), paint: (text: string) => style.bold(paint(result)(text)) },
  ]);
  const met = thresholds.filter(({ state }) => state === 'pass').length;
  return [
    heading('THRESHOLDS', `${met} of ${thresholds.length} met`, page),
    ...renderTable(
      {
        columns: [
          { title: '', align: 'left' },
          { title: '', align: 'left', isFlexible: true },
          { title: '', align: 'left' },
          { title: '', align: 'right' },
        ],
        width: edge - 2,
        indent: 4,
        paintTitle: style.dim,
        hasTitles: false,
      },
      rows,
    ),
  ];
}

const observedText = ({ observed, limit, unit, why = 'no samples' }: ThresholdResult): string =>
  observed === null ? why : formatMeasured(observed, limit, unit);

function spendingLines({ spending }: Summary, page: Page): string[] {
  // Runs of earlier versions have no such field.
  if (spending === null || spending === undefined) return [];
  const limit = spending.limitUsd === null ? '' : ` of at most ${formatUsd(spending.limitUsd)}`;
  const machines = `${formatCount(spending.machines)} priced machine${spending.machines === 1 ? '' : 's'}`;
  return [heading('COST', `${formatUsd(spending.usd)}${limit} · ${machines} · by price tables, not by the vendors' bills`, page)];
}

function fileLines({ files }: Summary, page: Page): string[] {
  if (files.length === 0) return [];
  const rows = files.map(({ what, path }) => [{ text: clean(what), paint: page.style.dim }, { text: clean(path) }]);
  const columns = [
    { title: '', align: 'left' as const },
    { title: '', align: 'left' as const },
  ];
  // A path that is cut cannot be pasted: here lines may be longer than the page.
  return [
    heading('FILES', '', page),
    ...renderTable({ columns, width: Number.POSITIVE_INFINITY, indent: 4, paintTitle: page.style.dim, hasTitles: false }, rows),
  ];
}

/** The whole end-of-run report as lines, without a line end. */
export function renderSummary(summary: Summary, format: PageFormat): string[] {
  const page = createPage(format, COLUMNS_MAX);
  const verdict = verdictLines(summary, page);
  const sections = [
    stuckLines(summary, page),
    verdict,
    thresholdLines(summary, page),
    impactLines(summary, page),
    requestLines(summary, page),
    loadLines(summary, page),
    ...categoryLines(summary, page),
    browserLines(summary, page),
    pairLines(summary, page),
    placeLines(summary, page),
    hostLines(summary, page),
    errorLines(summary, page),
    nodeLines(summary, page),
    spendingLines(summary, page),
    eventLines(summary, page),
    artifactLines(summary, page),
    fileLines(summary, page),
  ];
  const told = sections.filter((lines) => lines.length > 0).flatMap((lines) => [...lines, '']);
  return ['', ...told, ...closingLines(summary, verdict[0]!, page)];
}
