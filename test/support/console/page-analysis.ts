// Builds an analysis for tests of the HTML report. It is based on a stored run, has a timeline of any length and width,
// and uses the given text for every name that users or targets control. The values are erratic, which is the worst case
// for page size.

import { readFileSync } from 'node:fs';
import { HEAT_BOUNDS_MS } from '../../../node/results/measure/sections/timeline-report.ts';
import type { Analysis } from '../../../node/results/schemas/analysis-types.ts';
import type { MetricSummary, Summary } from '../../../node/results/schemas/summary-types.ts';

const stored: Summary = JSON.parse(readFileSync(new URL('../../golden/summary/summary.json', import.meta.url), 'utf8'));

const times = <T>(length: number, make: (index: number) => T): T[] => Array.from({ length }, (_, index) => make(index));

export function analysisOf({ points = 10, stepMs = 1000, nodes = 1, metrics = 2, groups = 1, text = 'name' } = {}): Analysis {
  const atMs = times(points, (index) => index * stepMs);
  const values = times(points, (index) => 1 + ((index * 7919) % 397) / 100);
  const names = (count: number): string[] => times(count, (index) => `${text}-${index}`);
  const trend = { kind: 'trend', count: 1000, ratePerS: 1, avg: 2, min: 1, p50: 2, p90: 3, p95: 3, p99: 4, max: 5 } as const;
  const declared = names(metrics).map(
    (metric, index): MetricSummary => ({
      metric,
      tags: {},
      kind: 'trend',
      unit: index % 2 ? 'mos' : 'ms',
      help: text,
      values: trend,
      groups: [],
    }),
  );
  const rollups = declared.flatMap(({ metric, unit }) => names(groups).map((group) => ({ metric, unit, group })));
  const series = rollups.map(({ metric, unit, group }) => ({ name: metric, tags: { host: group }, unit, atMs, values }));
  const failures = names(nodes).map((name) => ({ name, target: 1, generator: 0 }));
  const rows = atMs.map(() => [0, ...HEAT_BOUNDS_MS]);
  const marker = { atMs: stepMs, kind: text, text };
  const span = { fromMs: stepMs, toMs: 2 * stepMs };
  const meeting = { meeting: 0, heldMs: 9000, troubledMs: 1000, groups: [text], nodes: [text], troubles: [{ ...span, causes: [text] }] };
  const play = {
    name: text,
    type: 'kill',
    text,
    isByHand: false,
    round: null,
    skipped: { cause: 'nobody', why: text },
    atMs: 0,
    forMs: 0,
  } as const;
  return {
    analysisVersion: 1,
    summary: {
      ...stored,
      run: { ...stored.run, scenario: text, tags: { [text]: text }, durationMs: points * stepMs },
      categories: [{ category: text, metrics: declared }],
      errors: { targetTotal: 1, generatorTotal: 0, causes: [{ side: 'target', group: text, cause: text, count: 1, example: text }] },
      nodes: stored.nodes.slice(0, 1).flatMap((node) => names(nodes).map((name) => ({ ...node, name }))),
      events: times(nodes, (index) => ({ atMs: index * stepMs, level: 'warning', kind: 'loss', text })),
      spending: { usd: 1.5, usdPerHour: 3, limitUsd: null, machines: nodes },
      faults: { method: text, stepMs, searches: [], plays: [{ ...play, hosts: [], settled: null, impact: null }] },
    },
    timeline: {
      timelineVersion: 1,
      stepMs,
      atMs,
      groups: names(groups).map((group) => ({ group, owned: values, active: values, started: values, failed: values })),
      metrics: rollups.map((rollup) => ({ ...rollup, kind: 'trend', perS: values, p50: values, p95: values, p99: values, max: values })),
      causes: [{ side: 'target', group: text, cause: text, perS: values }],
      hosts: rollups.map(({ metric, unit, group }) => ({
        host: group,
        service: metric,
        metric: 'host_exporter_value',
        unit,
        kind: 'level',
        values,
      })),
    },
    heat: rollups.filter(({ unit }) => unit === 'ms').map((rollup) => ({ ...rollup, boundsMs: HEAT_BOUNDS_MS, rows })),
    spectra: rollups.map((rollup) => ({ ...rollup, count: 1000, percentiles: [0, 50, 99, 100], values: [1, 2, 4, 5] })),
    changes: [{ atMs: stepMs, aspect: 'latency', what: text, unit: 'ms', before: 1, after: 2, isWorse: true, nearest: marker }],
    markers: [marker],
    missing: [{ ...span, text }],
    sources: names(3).map((source) => ({ source, series, markers: [], missing: [] })),
    failures: { byCause: failures, byType: failures, byRegion: failures, byNode: failures },
    meetings: { held: 1, troubled: 1, worst: [meeting] },
    tainted: atMs
      .filter((_, index) => index % 20 === 0)
      .map((fromMs) => ({ fromMs, toMs: fromMs + 1000, windows: 1, nodes: [text], reasons: [text] })),
    quality: series,
    generator: series.slice(0, 4),
    reproduction: { command: text, seed: text, bundleHash: null },
  };
}
