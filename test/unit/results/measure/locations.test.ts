// Tests the breakdown of a run by provider and region: the parts add up to the total, losing claims are not counted,
// memory is limited, and a run in a single location has no breakdown.

import { describe, expect, it } from 'vitest';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { type LocationRules, locationMetrics } from '../../../../node/results/measure/locations.ts';
import { renderSummary } from '../../../../node/results/present/terminal/summary.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import type { Tags } from '../../../../node/stats/stats-types.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const METRIC = 'http_req_duration';
const types = [{ type: 'http', metrics: [{ name: METRIC, kind: 'trend', unit: 'ms', help: '' }] }] as const;
const load = (claim: string, started: number) => [{ owned: started, active: started, started, claims: [claim] }];

/** Summarizes one window per node, with `started` endpoints and one sample of `ms` milliseconds. */
function summarizeNodes(
  nodes: Readonly<Record<string, { labels: Tags; started: number; ms: number; claim?: string; tainted?: string[] }>>,
) {
  const places: LocationRules = {
    labelsOf: (node) => nodes[node]?.labels ?? {},
    isKept: (metric) => locationMetrics(types).includes(metric),
  };
  const aggregate = createAggregate({ isWinner: (claimId) => claimId !== 'lost', places });
  for (const [node, { started, ms, claim = '0.0', tainted = [] }] of Object.entries(nodes))
    addWindowToAggregate(aggregate, node, makeWindow({ number: 1, durations: { viewers: [ms] }, load: load(claim, started), tainted }));
  const facts = sampleFacts({
    types,
    nodes: Object.entries(nodes).map(([node, { labels }]) => ({
      node,
      name: node,
      role: 'load',
      state: 'finished',
      isCoordinator: false,
      labels,
      cores: 1,
      windowLast: 1,
    })),
  });
  return summarize(aggregate, facts);
}

const aws = { vendor: 'aws', region: 'us-east-1' };
const gce = { vendor: 'gce', region: 'europe-west1' };

describe('places', () => {
  const summary = summarizeNodes({
    a: { labels: aws, started: 3, ms: 10 },
    b: { labels: aws, started: 2, ms: 30, tainted: ['worker stalled'] },
    c: { labels: gce, started: 4, ms: 500 },
    d: { labels: { region: 'europe-west1' }, started: 1, ms: 20 },
    e: { labels: {}, started: 6, ms: 40 },
    lost: { labels: gce, started: 100, ms: 9000, claim: 'lost' },
  });
  const locationOf = (label: string, value: string) =>
    summary.places.find((location) => location.label === label && location.value === value);

  it('contain the data of their nodes, without losing claims', () => {
    expect(locationOf('vendor', 'aws')).toMatchObject({ nodes: 2, started: 5, windows: 2, windowsTainted: 1 });
    expect(locationOf('vendor', 'gce')).toMatchObject({ nodes: 2, started: 4 });
    expect(locationOf('vendor', 'none')).toMatchObject({ nodes: 2, started: 7 });
    expect(locationOf('region', 'none')).toMatchObject({ nodes: 1, started: 6 });
    expect(locationOf('region', 'europe-west1')).toMatchObject({ nodes: 3, started: 5 });
    const [slow] = locationOf('vendor', 'gce')?.metrics ?? [];
    expect(slow).toMatchObject({ metric: METRIC, unit: 'ms', values: { kind: 'trend', count: 1 } });
  });

  it.each(['vendor', 'region'])('add up to the total by %s', (label) => {
    const parts = summary.places.filter((location) => location.label === label);
    const sum = (locationOf: (location: (typeof parts)[number]) => number): number =>
      parts.reduce((total, location) => total + locationOf(location), 0);
    expect(sum(({ started }) => started)).toBe(summary.load.total.started);
    expect(sum(({ windows }) => windows)).toBe(summary.integrity.windows);
    const overall = summary.categories.flatMap(({ metrics }) => metrics).find(({ metric }) => metric === METRIC)?.values;
    const counts = parts
      .map(({ metrics }) => metrics.find(({ metric }) => metric === METRIC)?.values)
      .filter((each) => each?.kind === 'trend');
    expect(counts.reduce((total, { count }) => total + count, 0)).toBe(overall?.kind === 'trend' ? overall.count : 0);
  });

  it('appear in the text summary', () => {
    const text = renderSummary(summary, { color: false, columns: 120 }).join('\n');
    expect(text).toMatch(/LOCATIONS/);
    expect(text).toMatch(/vendor {2}aws +2 +5 .*30\.\d ms +1 window/);
  });

  it('are omitted for a run in one location, or for nodes without labels', () => {
    expect(summarizeNodes({ a: { labels: aws, started: 1, ms: 1 }, b: { labels: aws, started: 1, ms: 1 } }).places).toEqual([]);
    expect(summarizeNodes({ a: { labels: {}, started: 1, ms: 1 } }).places).toEqual([]);
  });

  it('are limited in number, and the excess is counted together', () => {
    const many = Object.fromEntries(
      Array.from({ length: 400 }, (_, index) => [`n${index}`, { labels: { vendor: `v${index}`, region: `r${index}` }, started: 1, ms: 1 }]),
    );
    const { places } = summarizeNodes(many);
    for (const label of ['vendor', 'region']) {
      const parts = places.filter((location) => location.label === label);
      expect(parts).toHaveLength(64);
      expect(parts.reduce((total, { started }) => total + started, 0)).toBe(400);
      expect(parts.reduce((total, { nodes }) => total + nodes, 0)).toBe(400);
    }
  });
});
