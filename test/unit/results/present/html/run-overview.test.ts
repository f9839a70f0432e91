// Tests the charts with which the HTML report begins, and the curves of a ramp that it shares with the console.

import { describe, expect, it } from 'vitest';
import { rampCharts } from '../../../../../node/console/page/src/charts/throughput-chart.ts';
import { TimelineStore } from '../../../../../node/console/page/src/state/history.ts';
import { renderHtml } from '../../../../../node/results/present/html/html.ts';
import { reportContextOf } from '../../../../../node/results/present/html/report-context.ts';
import { overviewCharts } from '../../../../../node/results/present/html/run-overview.ts';
import type { Analysis } from '../../../../../node/results/schemas/analysis-types.ts';
import type { Incident } from '../../../../../node/results/schemas/incidents.ts';
import type { Summary } from '../../../../../node/results/schemas/summary-types.ts';
import { analysisOf } from '../../../../support/console/page-analysis.ts';

/** One more user each second, who makes 10 requests per second until the target is at its limit with 10 users. */
function runOf(changes: Partial<Summary> = {}, metric = 'http_req_duration', points = 20): Analysis {
  const base = analysisOf({ points, metrics: 1 });
  const users = base.timeline.atMs.map((_, index) => index + 1);
  // The plan is sampled half a second before the users are counted.
  const planned = users.map((count) => count - 0.5);
  const perS = users.map((count) => 10 * Math.min(10, count));
  const p50 = users.map((count) => 5 * Math.max(10, count));
  const categories = base.summary.categories.map((each) => ({ ...each, metrics: each.metrics.map((entry) => ({ ...entry, metric })) }));
  return {
    ...base,
    summary: { ...base.summary, categories, thresholds: [], ...changes },
    timeline: {
      ...base.timeline,
      groups: [{ group: 'people', planned, owned: users, active: users, started: users, failed: users }],
      metrics: [{ metric, group: 'people', kind: 'trend', perS, p50, p95: p50.map((ms) => 2 * ms) }],
      requests: [{ latency: metric }],
      causes: [],
    },
    quality: [],
  };
}

const render = (analysis: Analysis): string => renderHtml(overviewCharts(reportContextOf(analysis)));
const titlesOf = (analysis: Analysis) => render(analysis).match(/(?<=role="img" aria-label=")[^"]+/g);
const hoverTextsOf = (analysis: Analysis): string[] =>
  (render(analysis).match(/<p style="--at.*/g) ?? []).map((column) => column.replace(/(<[^>]+>)+/g, ' ').trim());

describe('the stacked charts', () => {
  it('have throughput below the users, and errors only if there were any', () => {
    const run = runOf();
    expect(titlesOf(run)).toEqual(['Users', 'Requests per second', 'Latency of HTTP requests']);
    const causes = [{ side: 'target' as const, group: 'people', cause: 'timeout', perS: [1] }];
    expect(titlesOf({ ...run, timeline: { ...run.timeline, causes } })?.at(-1)).toBe('Errors per second');
  });

  it('speak of calls if every group makes calls', () => {
    expect(titlesOf(runOf({}, 'sip_call_setup'))).toEqual(['Calls', 'Requests per second', 'Latency of SIP call setup']);
  });

  it('draw a latency threshold unless it would flatten the lines', () => {
    const threshold = { ...analysisOf().summary.thresholds[0]!, selector: 'http_req_duration', expression: 'p(95)<300' };
    expect(render(runOf({ thresholds: [{ ...threshold, limit: 300 }] }))).toContain('p95 limit, 300 ms');
    expect(render(runOf({ thresholds: [{ ...threshold, limit: 3000 }] }))).not.toContain('limit');
  });

  it('have the values of each second for hovering, without the throughput of a partial last second', () => {
    const texts = hoverTextsOf(runOf({ run: { ...runOf().summary.run, durationMs: 19_600 } }));
    expect(texts[2]).toBe('00:03 Users active 3 planned 3 Requests per second all 30 Latency of HTTP requests p50 50 ms p95 100 ms');
    expect(texts.at(-1)).toMatch(/^00:20 Users active 20 Latency/);
  });

  it('have a limited number of hover columns, which show ranges in a long run', () => {
    const texts = hoverTextsOf(runOf({}, 'http_req_duration', 3600));
    expect(texts).toHaveLength(90);
    expect(texts[0]).toContain('Users active 1 to 40');
  });
});

describe('a ramp', () => {
  const incident = { knee: { group: 'people', load: 10, unit: 'users' } } as Incident;
  const ramp = { group: 'people', unit: 'users', peakLoad: 20, outcome: 'knee', load: 10 } as const;
  const run = runOf({ ramps: [ramp], incidents: [incident] });

  it('has throughput and latency against load after the stack, with the knee marked', () => {
    expect(titlesOf(run)?.slice(3)).toEqual(['Throughput against load', 'Latency against load']);
    expect(render(run).match(/<path class="mark" d="M1000 0V2000"><title>knee at 10 users/g)).toHaveLength(2);
  });

  it('has the same curves in the console', () => {
    const history = new TimelineStore();
    history.apply({ type: 'timeline', isWhole: true, timeline: run.timeline, heat: [] });
    const [throughput, latency] = rampCharts(history, run.summary);
    const atLoads = (values: ArrayLike<number> | null | undefined) => [4, 9, 19].map((index) => values?.[index]);
    expect(atLoads(throughput?.ramp?.loads)).toEqual([5, 10, 20]);
    expect(atLoads(throughput?.lines[0]?.read())).toEqual([50, 100, 100]);
    expect(atLoads(latency?.lines.at(-1)?.read())).toEqual([50, 50, 100]);
  });

  it('of calls has no throughput, which would follow the slope of the ramp', () => {
    expect(titlesOf(runOf({ ramps: [{ ...ramp, unit: 'calls' }] }, 'sip_call_setup'))?.slice(3)).toEqual(['Latency against load']);
  });
});
