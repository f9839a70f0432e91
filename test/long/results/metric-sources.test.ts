// Monitors one host with a real atop and with a real Prometheus and node exporter (test/support/results/real-sources.ts).

import { expect, it } from 'vitest';
import type { MetricSourceData } from '../../../node/results/schemas/analysis-types.ts';
import type { RunSummary } from '../../../node/results/schemas/summary-types.ts';
import { needsNetworkNamespace, runInNetworkNamespace } from '../../support/faults/network-namespace.ts';
import { needs, needsAll } from '../../support/prerequisites.ts';
import { scratchFolder } from '../../support/results/metric-source-harness.ts';

interface Observations {
  readonly run: RunSummary;
  readonly first: readonly [MetricSourceData, MetricSourceData, MetricSourceData];
  readonly later: readonly MetricSourceData[];
}

const need = needsAll(needs('atop', 'prometheus', 'prometheus-node-exporter'), needsNetworkNamespace());

const valuesOf = ({ series }: MetricSourceData, name: string): number[] =>
  series.find((line) => line.name === name)?.values.filter((value) => value !== null) ?? [];
const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length;

it.skipIf(need.isMissing)(
  need.title('atop and Prometheus agree, report their gaps, and their data is stored'),
  { timeout: 120_000 },
  async () => {
    const { run, first, later } = await runInNetworkNamespace<Observations>(
      new URL('../../support/results/real-sources.ts', import.meta.url),
      scratchFolder(),
    );
    const [prometheus, atop, truncatedAtop] = first;
    const meanDifference = (name: string): number => Math.abs(mean(valuesOf(prometheus, name)) - mean(valuesOf(atop, name)));
    expect(meanDifference('host_cpu')).toBeLessThan(0.3);
    expect(meanDifference('host_memory')).toBeLessThan(0.1);
    for (const { name } of atop.series) expect(valuesOf(prometheus, name), name).not.toEqual([]);
    expect(valuesOf(prometheus, 'clock')[0]).toBeCloseTo((run.startedWallMs! / 1000) % 1000, 1);
    expect(prometheus.missing[0]?.text).toMatch(/parse error.*missing: typo$/);
    expect(prometheus.missing).toContainEqual(
      expect.objectContaining({ text: expect.stringContaining('no samples of host_cpu'), toMs: run.durationMs }),
    );
    expect(valuesOf(truncatedAtop, 'host_cpu')).toEqual(valuesOf(atop, 'host_cpu').slice(0, -1));
    expect(truncatedAtop.missing[0]?.text).toContain('atop failed');
    expect(later.map(({ series }) => series)).toEqual(first.map(({ series }) => series));
    expect(later[0]?.missing[0]?.text).toContain('showing data from an earlier pull; latest pull: no response');
  },
);
