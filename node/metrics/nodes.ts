// What each node that carried load took of its machine, from the health that every window has: the node's process and
// its workers, not other programs there. It needs no series of its own, so that runs of every release have it.

import type { GeneratorHealth, MetricUnit } from '../report/stats-types.ts';
import { addSample, createExtremes, type Extremes, pointsOf } from './kit/extremes.ts';
import type { WindowSource } from './metric.ts';

const FIGURES: readonly { name: string; unit: MetricUnit; of: (health: GeneratorHealth) => number }[] = [
  { name: 'node_cpu_cores', unit: 'count', of: ({ cpuCores }) => cpuCores },
  { name: 'node_memory', unit: 'bytes', of: ({ memoryMb }) => memoryMb * 2 ** 20 },
  { name: 'node_loop_delay', unit: 'ms', of: ({ loopDelayMsMax }) => loopDelayMsMax },
];

export const metricSource: WindowSource = {
  kind: 'windows',
  name: 'nodes',
  watch() {
    const byNode = new Map<string, Extremes[]>();
    return {
      onWindow(node, { startMs, health, load }) {
        if (load.length === 0) return;
        let lines = byNode.get(node);
        if (lines === undefined) {
          lines = FIGURES.map(createExtremes);
          byNode.set(node, lines);
        }
        for (let index = 0; index < FIGURES.length; index++) addSample(lines[index]!, startMs, FIGURES[index]!.of(health));
      },
      tell(findings, { nodes }) {
        for (const node of nodes) {
          for (const [index, extremes] of (byNode.get(node.node) ?? []).entries()) {
            const { name, unit } = FIGURES[index]!;
            const add = findings.line({ name, unit, tags: { node: node.name } });
            for (const [atMs, value] of pointsOf(extremes)) add(atMs, value);
          }
        }
      },
    };
  },
};
