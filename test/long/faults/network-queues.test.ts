// Tests that bandwidth and delay, measured at the receiver, are within 5% of the configured values.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { faultType as bandwidth } from '../../../node/faults/types/bandwidth.ts';
import { faultType as delay } from '../../../node/faults/types/delay.ts';
import { quantile } from '../../../tools/bench-helpers.ts';
import {
  expectReachability,
  type NetworkHarness,
  needsNetworkHarness,
  openNetworkHarness,
  PORTS,
} from '../../support/faults/network-harness.ts';

const need = needsNetworkHarness();
const expectNear = (measured: number, expected: number) =>
  expect(Math.abs(measured / expected - 1), `${measured} for ${expected}`).toBeLessThan(0.05);

describe.skipIf(need.isMissing)(need.title('queues'), () => {
  let harness: NetworkHarness;
  beforeAll(async () => {
    harness = await openNetworkHarness();
    await expectReachability('open', harness.here, 'tcp', harness.there.address6, PORTS.sip);
  });
  afterAll(() => harness.close());

  it.each([
    { from: 'here', to: 'address6', frameBytes: 1062 },
    { from: 'container', to: 'address', frameBytes: 1042 },
  ] as const)('bandwidth, from $from', ({ from, to, frameBytes }) =>
    harness.during(bandwidth, { rate: '1Mbit', queue: '400ms' }, async () => {
      await harness.there.ask('arrivals');
      await harness[from].ask('send', harness.there[to], PORTS.sip, 2000, 2);
      const times = (await harness.there.ask('arrivals')).map(({ atMs }) => atMs);
      expectNear(((times.length - 1) * frameBytes * 8000) / (Math.max(...times) - Math.min(...times)), 1e6);
    }),
  );

  it('delay and jitter', async ({ skip }) => {
    const options = { by: '200ms', jitter: '100ms' };
    const missingPrerequisite = await delay.missingPrerequisite?.(harness.host, delay.options.parse(options));
    if (missingPrerequisite) skip(missingPrerequisite);
    await harness.during(delay, options, async () => {
      await harness.there.ask('arrivals');
      await harness.here.ask('send', harness.there.address, PORTS.sip, 3000, 2);
      const delays = (await harness.there.ask('arrivals')).map(({ sentMs, atMs }) => atMs - sentMs);
      expectNear(quantile(delays, 0.5), 200);
      expectNear((quantile(delays, 0.95) - quantile(delays, 0.05)) / 0.9 / 2, 100);
    });
  });
});
