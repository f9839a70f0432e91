// Tests that instances that terminate before joining are detected during swarm formation and reported with the
// provider's reason.

import { expect, it } from 'vitest';
import type { Cloud, Instance, InstanceState } from '../../../../bootstrap/cloud.ts';
import type { CallEc2 } from '../../../../bootstrap/clouds/aws/calls.ts';
import { terminationReasons } from '../../../../bootstrap/clouds/aws/listing.ts';
import { type TerminationWatchOptions, watchTerminations } from '../../../../node/app/launch/terminated-instances.ts';
import { ok } from '../../../../node/base/errors.ts';
import { wait } from '../../../../node/runtime/runtime-clock.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { memoryCloud } from '../../../support/clouds/memory.ts';

const DISK_ERROR = 'Client.InternalError: Client error on launch';

function startWatch(overrides: Partial<TerminationWatchOptions> = {}) {
  const clock = createManualRuntimeClock();
  const states = new Map<string, InstanceState>([
    ['i-1', 'running'],
    ['i-2', 'running'],
    ['i-seed', 'gone'],
  ]);
  const instances = (): Instance[] => [...states].map(([id, state]) => ({ id, state }) as Instance);
  const aws: Cloud = {
    ...memoryCloud({ capacity: 0 }),
    list: async () => ok(instances()),
    terminationReasons: async (_region, ids) => ok(new Map(ids.map((id) => [id, DISK_ERROR]))),
  };
  let isForming = true;
  const found: (string | null)[] = [];
  void watchTerminations({
    clouds: new Map([['aws', aws]]),
    record: { runId: 'r1', expiresWallMs: 1, places: [{ cloud: 'aws', region: 'us-east-1' }] },
    instances: instances().filter(({ id }) => id !== 'i-seed'),
    sleep: (ms) => wait(clock, ms),
    isForming: () => isForming,
    ...overrides,
  }).then((message) => found.push(message));
  const startRun = (): void => {
    isForming = false;
  };
  return { clock, states, found, begin: startRun };
}

it('reports a terminated instance, but not one that the run does not need', async () => {
  const { clock, states, found } = startWatch();
  await clock.advance(60_000);
  expect(found).toEqual([]);
  states.set('i-2', 'stopping');
  await clock.advance(15_000);
  expect(found).toEqual([`aws us-east-1: instance i-2 terminated before the run started: ${DISK_ERROR}`]);
});

it('keeps waiting while enough instances remain', async () => {
  const { clock, states, found } = startWatch({ suffice: (remaining) => remaining.length >= 1 });
  states.set('i-2', 'gone');
  await clock.advance(60_000);
  expect(found).toEqual([]);
  states.set('i-1', 'gone');
  await clock.advance(15_000);
  expect(found).toEqual([expect.stringContaining('2 instances terminated before the run started')]);
});

it('reports nothing unless the coordinator confirms that the run has not started', async () => {
  const { clock, states, found } = startWatch({ confirm: async () => false });
  states.set('i-2', 'gone');
  await clock.advance(60_000);
  expect(found).toEqual([]);
});

it('stops polling once the run has started', async () => {
  const { clock, states, found, begin: startRun } = startWatch();
  startRun();
  states.set('i-1', 'gone');
  await clock.advance(15_000);
  expect(found).toEqual([null]);
});

it("includes EC2's state reason and an explanation", async () => {
  const reason = (InstanceId: string, Code: string, Message: string) => ({ InstanceId, StateReason: { Code, Message } });
  const instances = [
    reason('i-1', 'Client.InternalError', DISK_ERROR),
    reason('i-2', 'Server.InternalError', 'it broke'),
    { InstanceId: 'i-3' },
  ];
  const call = (async () => ok({ Reservations: [{ Instances: instances }] })) as unknown as CallEc2;
  const result = await terminationReasons(call, ['i-1', 'i-2', 'i-3']);
  expect(result.ok && [...result.value]).toEqual([
    ['i-1', expect.stringMatching(/^Client\.InternalError: Client error on launch \(usually the volume .* KMS key policy\)$/)],
    ['i-2', 'Server.InternalError: it broke'],
  ]);
});
