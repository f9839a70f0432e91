// Tests the host metrics of a load node, from /proc through a window to the report's series. They must not reach the
// aggregate.

import { expect, it } from 'vitest';
import { createMachineMeter } from '../../../node/faults/scout/meters/load-machine.ts';
import { addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import { metricSource } from '../../../node/results/measure/sources/nodes.ts';
import { beginReading } from '../../../node/results/measure/sources/shared/reading-builder.ts';
import type { NodeSummary } from '../../../node/results/schemas/summary-types.ts';
import { MACHINE_ROW } from '../../../node/stats/machine-rows.ts';
import type { Series, Window } from '../../../node/stats/stats-types.ts';
import { decodeWindow, encodeWindow } from '../../../node/stats/window-codec.ts';
import { makeWindow } from '../../support/results/windows.ts';

const procAt = (tick: number): Record<string, string> => ({
  '/proc/stat': `cpu  ${50 * tick} 0 ${10 * tick} ${30 * tick} 0 0 0 ${10 * tick} 0 0\ncpu0 1 0 0 0 0 0 0 0 0 0\n`,
  '/proc/meminfo': 'MemTotal: 4096000 kB\nMemAvailable: 1024000 kB\n',
  '/proc/net/dev': [
    'titles\ntitles',
    `lo: ${9e6 * tick} 0 0 0 0 0 0 0 ${9e6 * tick} 0 0 0`,
    ...['bond0', 'eth0'].map((name) => `${name}: ${1000 * tick} 0 0 ${3 * tick} 0 0 0 0 ${500 * tick} 0 0 0`),
  ].join('\n'),
});

function rowsBetween(from: number, to: number): Series[] {
  let files = procAt(from);
  const take = createMachineMeter({ read: (path) => files[path] ?? '' });
  take();
  files = procAt(to);
  return take();
}

const EMPTY = makeWindow({ number: 1, startMs: 0, load: [{}] });

function readingOf(windows: readonly (readonly [string, Window])[]) {
  const watcher = metricSource.watch();
  for (const [node, window] of windows) watcher.onWindow(node, window);
  const findings = beginReading('nodes', { fromMs: 0, toMs: 300_000 });
  watcher.emit(findings, { nodes: [...watcher.state.keys()].sort().map((node) => ({ node, name: node }) as NodeSummary) });
  return findings.end();
}

it('are carried in a window as fractions and rates, and are not aggregated as metrics', () => {
  const window = { ...EMPTY, series: rowsBetween(1, 2) };
  expect(decodeWindow(encodeWindow(window))).toEqual({ ok: true, value: window });
  expect(Object.fromEntries(readingOf([['a', window]]).series.map(({ name, values }) => [name, values[0]]))).toMatchObject({
    machine_cpu: 0.6,
    machine_cpu_steal: 0.1,
    machine_memory: 0.75,
    machine_net_in: 8000,
    machine_net_out: 4000,
    machine_net_drops_per_second: 3,
  });
  const aggregate = createAggregate({ isWinner: () => true });
  addWindowToAggregate(aggregate, 'a', window);
  expect([...aggregate.series.keys()]).toEqual([]);
});

it('reports nothing without /proc or for counters that were reset', () => {
  expect(createMachineMeter({ read: () => '' })()).toEqual([]);
  expect(rowsBetween(2, 1).map(({ metric }) => metric)).toEqual([MACHINE_ROW.memory]);
  expect(readingOf([['a', EMPTY]]).series.map(({ name }) => name)).toEqual(['node_cpu_cores', 'node_loop_delay', 'node_memory']);
});

it('finds the one bad second among 700 nodes, in any order', () => {
  const normal = { ...EMPTY, series: rowsBetween(1, 2) };
  const bad: Series[] = [{ metric: MACHINE_ROW.steal, tags: {}, data: { kind: 'rate', pass: 9, total: 10 } }];
  const windows = [
    ...Array.from({ length: 300 }, (_, atS) => ['worst', { ...normal, startMs: atS * 1000, ...(atS === 77 && { series: bad }) }] as const),
    ...Array.from({ length: 699 }, (_, index) => [`node-${index}`, normal] as const),
  ];
  const reading = readingOf(windows);
  const [worst] = reading.series.filter(({ tags }) => tags.node === 'worst');
  expect(worst?.atMs[worst.values.indexOf(0.9)]).toBe(77_000);
  expect(worst?.values.length).toBeLessThanOrEqual(120);
  expect(reading.series).toHaveLength(9 * 12);
  expect(readingOf(windows.toReversed())).toEqual(reading);
});
