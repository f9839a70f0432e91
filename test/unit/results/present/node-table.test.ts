// Tests the table of nodes, which the terminal, the report and the console share.

import { expect, it } from 'vitest';
import { nodeTable } from '../../../../node/results/present/view/nodes.ts';
import type { NodeSummary } from '../../../../node/results/schemas/summary-types.ts';

const usage = { cores: 2, cpuCoresMean: 1, cpuCoresMax: 1, memoryMbMax: 90, latenessMsP99Max: 1, socketDrops: 0 };

it('does not show a node as finished in a partial report', () => {
  const node = { name: 'node-1', role: 'load', state: 'finished', started: 1, windows: 0 } as NodeSummary;
  expect(JSON.stringify(nodeTable([node]))).toContain('"finished"');
  expect(JSON.stringify(nodeTable([{ ...node, state: 'running' }]))).toContain('"still running"');
});

it.each([
  [400, 0, '400 ms (main process)'],
  [400, 1, '400 ms'],
  [200, 0, '200 ms'],
])('shows a loop delay of %d ms with %d tainted windows as %s', (loopDelayMsMax, windowsTainted, text) => {
  const node = { ...usage, name: 'node-1', role: 'load', state: 'finished', started: 1, windows: 9, loopDelayMsMax, windowsTainted };
  expect(JSON.stringify(nodeTable([node as NodeSummary]))).toContain(`"${text}"`);
});
