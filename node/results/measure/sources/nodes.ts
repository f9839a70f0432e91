// Metric source `nodes`: resource use of each load node and its machine. `node_*` covers the node's own processes and
// comes from the health data that windows of every release contain; `machine_*` covers the whole machine. The busiest
// nodes are known only at the end, so all are kept, at a lower resolution in a large swarm.

import { MACHINE_ROW } from '../../../stats/machine-rows.ts';
import type { MetricUnit, Window } from '../../../stats/stats-types.ts';
import { BYTES_PER_MB } from '../../../stats/units.ts';
import type { WindowSource } from './metric.ts';
import { addSample, createMinMaxSeries, type MinMaxSeries, peakOf, pointsOf, withFewerSteps } from './shared/min-max-series.ts';
import { READING_LIMITS } from './shared/reading-builder.ts';

/** With more than `nodes` nodes, each series is limited to `stepsMax` steps. 700 nodes then take 12 MB instead of 41. */
const LARGE_SWARM = { nodes: 200, stepsMax: 60 } as const;

/** Returns a fraction or a per-second rate, or NaN if the window lacks the row. */
function machineValueOf({ series, durationMs }: Window, row: string): number {
  const data = series.findLast(({ metric }) => metric === row)?.data;
  if (data?.kind === 'rate') return data.pass / data.total;
  return data?.kind === 'counter' ? (data.sum * 1000) / durationMs : Number.NaN;
}

const NODE_METRICS: readonly { name: string; unit: MetricUnit; read: (window: Window) => number }[] = [
  { name: 'node_cpu_cores', unit: 'count', read: ({ health }) => health.cpuCores },
  { name: 'node_memory', unit: 'bytes', read: ({ health }) => health.memoryMb * BYTES_PER_MB },
  { name: 'node_loop_delay', unit: 'ms', read: ({ health }) => health.loopDelayMsMax },
  { name: 'machine_cpu', unit: 'percent', read: (window) => machineValueOf(window, MACHINE_ROW.busy) },
  { name: 'machine_cpu_steal', unit: 'percent', read: (window) => machineValueOf(window, MACHINE_ROW.steal) },
  { name: 'machine_memory', unit: 'percent', read: (window) => machineValueOf(window, MACHINE_ROW.memory) },
  { name: 'machine_net_in', unit: 'bps', read: (window) => 8 * machineValueOf(window, MACHINE_ROW.in) },
  { name: 'machine_net_out', unit: 'bps', read: (window) => 8 * machineValueOf(window, MACHINE_ROW.out) },
  { name: 'machine_net_drops_per_second', unit: 'count', read: (window) => machineValueOf(window, MACHINE_ROW.drops) },
];

function addNode(byNode: Map<string, MinMaxSeries[]>, node: string): MinMaxSeries[] {
  const { nodes, stepsMax } = LARGE_SWARM;
  if (byNode.size === nodes) {
    for (const lines of byNode.values()) for (const [index, line] of lines.entries()) lines[index] = withFewerSteps(line, stepsMax);
  }
  const lines = NODE_METRICS.map(() => (byNode.size < nodes ? createMinMaxSeries() : createMinMaxSeries(stepsMax)));
  byNode.set(node, lines);
  return lines;
}

export const metricSource: WindowSource<Map<string, MinMaxSeries[]>> = {
  kind: 'windows',
  name: 'nodes',
  watch(byNode = new Map()) {
    return {
      state: byNode,
      onWindow(node, window) {
        if (window.load.length === 0) return;
        const lines = byNode.get(node) ?? addNode(byNode, node);
        for (let index = 0; index < NODE_METRICS.length; index++) {
          const value = NODE_METRICS[index]!.read(window);
          if (Number.isFinite(value)) addSample(lines[index]!, window.startMs, value);
        }
      },
      emit(findings, { nodes }) {
        // Select the nodes here, because a reading holds fewer series than a large swarm has.
        const { linesInChart } = READING_LIMITS;
        if (byNode.size > linesInChart)
          findings.reportGap(`each chart shows the ${linesInChart} of ${byNode.size} nodes with the highest peaks`);
        for (const [index, { name, unit }] of NODE_METRICS.entries()) {
          const lines = nodes.flatMap((node) => {
            const extremes = byNode.get(node.node)?.[index];
            return extremes?.cellsUsed ? [{ node: node.name, extremes, peak: peakOf(extremes) }] : [];
          });
          for (const { node, extremes } of lines.sort((left, right) => right.peak - left.peak).slice(0, linesInChart)) {
            const add = findings.addSeries({ name, unit, tags: { node } });
            for (const [atMs, value] of pointsOf(extremes)) add(atMs, value);
          }
        }
      },
    };
  },
};
