// Tests which load nodes learn that a fault may act on the packets of their own machine, and that they learn it in time.

import { beforeAll, expect, it } from 'vitest';
import type { NodeId } from '../../../../node/core/messages.ts';
import type { PlannedFault } from '../../../../node/plan/fault-types.ts';
import { loadFaultTypes } from '../../../../node/runtime/registry/fault-registry.ts';
import { createFaultSchedulerHarness, faultOf } from '../../../support/faults/fault-scheduler-harness.ts';

// The virtual clock does not wait for imports.
beforeAll(loadFaultTypes, 60_000);

async function startLoad(fault: PlannedFault) {
  const notified: NodeId[] = [];
  const swarm = createFaultSchedulerHarness({
    faults: [fault],
    colocatedNodes: ['n1', 'scout0'],
    onLocalPacketFault: (node) => notified.push(node),
  });
  await swarm.until(0);
  return { swarm, notified };
}

it.each([
  ['loss', 'scout0', ['n1']],
  ['command', 'scout0', ['n1']],
  ['a-plug-in', 'scout0', ['n1']],
  ['pause', 'scout0', []],
  ['loss', 'scout1', []],
])('announces %s on %s to %j before the load starts', async (type, host, expected) => {
  const { notified } = await startLoad(faultOf('scheduled', { type, where: [{ host }] }));
  expect(notified).toEqual(expected);
});

it('announces an ad hoc fault before it is applied', async () => {
  const { swarm, notified } = await startLoad(faultOf('scheduled'));
  const { when: _when, search: _search, recoverMsMax: _recoverMsMax, ...fault } = faultOf('manual', { type: 'loss' });
  swarm.order({ do: 'break', id: 'manual', fault });
  await swarm.stepWhile(() => notified.length === 0);
  expect({ notified, applied: swarm.deeds }).toEqual({ notified: ['n1'], applied: [] });
});
