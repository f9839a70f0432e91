// Tests that the statistics thread, which writes the verdict from a copy of the node's state, sees what the node sees.

import { expect, it } from 'vitest';
import { createNode } from '../../../../node/core/node.ts';
import { injectionsOf, wasApplied } from '../../../../node/faults/scheduler/injections.ts';
import { logSnapshotOf } from '../../../../node/runtime/statistics/statistics-messages.ts';
import { createFaultSchedulerHarness, faultOf } from '../../../support/faults/fault-scheduler-harness.ts';

it('includes everything that the report needs about injected faults', async () => {
  const swarm = createFaultSchedulerHarness({ faults: [faultOf('pause')], zones: 'a' });
  await swarm.until(20_000);
  const copy = { ...createNode(swarm.view.config, 0), ...structuredClone(logSnapshotOf(swarm.view)) };
  expect(injectionsOf(copy, true).map(wasApplied)).toEqual([true]);
  expect(injectionsOf(copy, true)).toEqual(injectionsOf(swarm.view, true));
});
