// Tests that the instances of a launch are listed in the order of the inventory. The hosts are mocks.

import { expect, it } from 'vitest';
import { inspectionScript } from '../../../../../bootstrap/clouds/ssh/host-scripts.ts';
import { createSshCloud } from '../../../../../bootstrap/clouds/ssh/index.ts';

const hosts = ['slow', 'quick'].map((name) => ({ name, host: name, user: null, port: 22, cores: null, labels: {}, folder: 'x' }));

it('lists the instances in the order of the inventory, whichever host responds first', async () => {
  const quickStart = Promise.withResolvers<void>();
  const cloud = createSshCloud(new Map([['lab', hosts]]), async (host, script) => {
    if (script === inspectionScript(host)) return { lines: ['platform Linux x86_64'], error: null };
    if (!script.includes('reply started')) return { lines: [], error: null };
    if (host.name === 'quick') setImmediate(quickStart.resolve);
    else await quickStart.promise;
    return { lines: ['started'], error: null };
  });
  const { instances } = await cloud.launch(
    {
      runId: 'run1',
      orderId: 'order-0',
      expiresWallMs: 1_900_000_000_000,
      region: 'lab',
      zones: [],
      image: null,
      machineTypes: ['host'],
      count: 2,
      userData: '',
      markets: ['on-demand'],
      address: 'ephemeral',
      meshPort: 4001,
      wallMsMax: 600_000,
    },
    new AbortController().signal,
  );
  expect(instances.map(({ publicAddress }) => publicAddress)).toEqual(['slow', 'quick']);
});
