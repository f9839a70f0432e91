// Tests the HTML report: the order of its sections, escaping, and that charts neither lose an extreme value nor bridge
// a gap.

import { describe, expect, it } from 'vitest';
import { scaleOf, timeAxis, unitAxis } from '../../../../../node/results/present/html/axis.ts';
import { chart } from '../../../../../node/results/present/html/chart.ts';
import { table } from '../../../../../node/results/present/html/components.ts';
import { renderHtml } from '../../../../../node/results/present/html/html.ts';
import { reportContextOf } from '../../../../../node/results/present/html/report-context.ts';
import { reportPage } from '../../../../../node/results/present/html/report-page.ts';
import { downsampleLine, LINE_BUCKETS } from '../../../../../node/results/present/view/downsample.ts';
import type { MetricValues } from '../../../../../node/results/schemas/summary-types.ts';
import { analysisOf } from '../../../../support/console/page-analysis.ts';

describe('the HTML report', () => {
  it('has the most important sections first', () => {
    expect(
      reportPage(analysisOf())
        .match(/(?<=<h2>)[^<]*[^< ]/g)
        ?.join(', '),
    ).toBe(
      'Overview, Requests, Thresholds, Fault impact, Errors, Quality, Meetings, Latency, Hosts, Cost, ' +
        'All reasons and findings, Default thresholds, Load, Metrics, Nodes, Events, Files, How to reproduce',
    );
  });

  it('begins with the target and the key metrics, and counts only load nodes', () => {
    const analysis = analysisOf();
    const { run, nodes } = analysis.summary;
    const [node] = nodes;
    if (node === undefined) throw new Error('the analysis has no node');
    const summary = {
      ...analysis.summary,
      run: { ...run, targets: ['shop.test:443'] },
      nodes: [
        { ...node, role: 'load' as const },
        { ...node, role: 'load' as const },
        { ...node, role: 'witness' as const },
      ],
    };
    const page = reportPage({ ...analysis, summary });
    expect(page).toContain('Target: <b>shop.test:443</b>');
    expect(page).toMatch(/, on 2 nodes\b/);
    expect(page.match(/(?<=<dt>)[^<]+/g)?.slice(0, 3)).toEqual(['Requests per second', 'p95 latency', 'Failure rate']);
  });

  it('shows the results of each region', () => {
    const analysis = analysisOf();
    const values = { kind: 'trend', p50: 20, p95: 150 } as MetricValues;
    const counts = { nodes: 120, nodesLost: 2, started: 900, finished: 897, failed: 3, errorsTarget: 7, errorsGenerator: 0, windows: 99 };
    const metrics = [{ metric: 'http_req_duration', unit: 'ms' as const, values }];
    const places = [{ label: 'region' as const, value: 'eu', ...counts, windowsTainted: 5, metrics }];
    const page = reportPage({ ...analysis, summary: { ...analysis.summary, places } });
    const cells = page.slice(page.indexOf('<h2>Locations')).match(/(?<=<td[^>]*>(?:<span[^>]*>)?)[^<]+/g);
    expect(cells?.slice(0, 8)).toEqual(['region', 'eu', '120 (2 lost)', '900', '3', '7', '20.0 ms / 150 ms', '5 of 99']);
  });

  it('omits a section without data', () => {
    expect(reportPage(analysisOf({ metrics: 1 }))).not.toContain('<h2>Quality');
  });

  it.each([
    [0, true],
    [3, false],
  ])('with %i tainted windows, folds the section of the generator: %s', (windowsTainted, isFolded) => {
    const analysis = analysisOf();
    const nodes = analysis.summary.nodes.map((node) => ({
      ...node,
      state: 'finished' as const,
      socketDrops: 0,
      windows: 10,
      windowsTainted,
    }));
    expect(reportPage({ ...analysis, summary: { ...analysis.summary, nodes } }).includes('<summary><h2>Nodes')).toBe(isFolded);
  });

  it('escapes text and references no external resources', () => {
    const page = reportPage(analysisOf({ text: `"'><em>&` }));
    expect(page).toContain('<h1>&quot;&#39;&gt;&lt;em&gt;&amp;</h1>');
    expect(page).toContain(`content="default-src 'none';`);
    expect(page).not.toMatch(/<em>|"'>|<script|src=|href="[^#]|url\(|@import/);
  });

  it.each([0, 1, 10])('contains no invalid numbers with %i points', (points) => {
    expect(reportPage(analysisOf({ points }))).not.toMatch(/NaN|Infinity|undefined|\[object/);
  });

  it('has a gap where no window arrived', () => {
    const analysis = analysisOf();
    const view = reportContextOf({ ...analysis, timeline: { ...analysis.timeline, atMs: [-2000, 0, 1000, 5000] } });
    expect(view.line('', [9, 1, 2, 3]).y).toEqual([null, 1, 2, null, 3]);
  });

  it('states how many rows a table omitted', () => {
    expect(renderHtml(table(['a'], new Array(1003).fill(['b'])))).toContain('not shown here: 3.');
  });
});

describe('a chart', () => {
  it('keeps one high, one low and one missing second of twelve hours', () => {
    const outliers: Record<number, number> = { 12345: 1, 12346: 0 };
    const segments = downsampleLine(
      Array.from({ length: 43_200 }, (_, second) => (second === 30_000 ? null : { x: second / 43_200, y: outliers[second] ?? 0.5 })),
    );
    expect(segments).toHaveLength(2);
    expect(segments.flat().length).toBeLessThanOrEqual(2 * LINE_BUCKETS);
    expect(segments.flat().flatMap(({ y }) => (y === 0.5 ? [] : y))).toEqual([1, 0]);
  });

  it('breaks a line at a gap, and shows a lone value as a dot', () => {
    const lines = [{ name: 'a', x: [0, 1, 2, 4], y: [0, 4, null, 2] }];
    expect(renderHtml(chart({ title: '', x: unitAxis('count'), y: unitAxis('count'), lines }))).toContain(
      '<path class="line" d="M0 2000 500 0"/><path class="alone" d="M2000 1000h.1"/>',
    );
  });

  it.each([
    [timeAxis(43_200_000), [], '00:00|3:00:00|6:00:00|9:00:00|12:00:00'],
    [unitAxis('ms'), [0, 1400], '0 ms|500 ms|1 s|1.5 s'],
    [{ ...unitAxis('ms'), mayBeLogarithmic: true }, [0, 2, 3, 900], '1 ms|10 ms|100 ms|1 s'],
    [unitAxis('percent'), [0, 0.003], '0 %|0.1 %|0.2 %|0.3 %'],
    [unitAxis('count'), [0, 6e-6], '0|2e-6|4e-6|6e-6'],
    [unitAxis('count'), [-900, null, 2000], '-1,000|0|1,000|2,000'],
  ])('has round ticks (%#)', (axis, values, ticks) => {
    expect(scaleOf(axis, values).ticks.map(({ text }) => text)).toEqual(ticks.split('|'));
  });
});
