// Tests the node rows of the live state: values are rounded, and departed nodes have no active load.

import { expect, it } from 'vitest';
import { liveStateOf } from '../../../../node/console/server/state.ts';
import type { StatusNode, StatusView } from '../../../../node/runtime/control-handler.ts';
import type { NodeHealth } from '../../../../node/runtime/statistics/collector.ts';

const health: NodeHealth = {
  active: 7,
  started: 20,
  failed: 1,
  errors: 3,
  cpuCores: 0.123456,
  memoryMb: 222.98765,
  loopDelayMs: 1.23456,
  latenessMs: 0.98765,
  tainted: [],
  windowLast: 9,
  behindMs: 1234.5,
};
const nodeWithState = (state: StatusNode['state']): StatusNode => ({
  node: state,
  name: state,
  role: 'load',
  load: true,
  voter: true,
  state,
  shards: 2,
  cores: 4,
  labels: { vendor: 'aws' },
  health,
});

it('a lost or departed node keeps its totals and has no active load', () => {
  const status = {
    swarmId: 's',
    runId: 'r',
    coordinator: 'live',
    scales: [],
    thresholds: [],
    nowSwarmMs: 1,
    sinceT0Ms: 1,
    nodes: (['live', 'lost', 'left'] as const).map(nodeWithState),
    board: { scenario: 'x', groups: [] },
  } as unknown as StatusView;
  const rows = liveStateOf(status, 0, false).nodes;
  expect(rows.map(({ active }) => active)).toEqual([7, 0, 0]);
  expect(rows.map(({ cpuCores }) => cpuCores)).toEqual([0.123, null, null]);
  expect(rows.map(({ started, failed, errors }) => [started, failed, errors])).toEqual([
    [20, 1, 3],
    [20, 1, 3],
    [20, 1, 3],
  ]);
});
