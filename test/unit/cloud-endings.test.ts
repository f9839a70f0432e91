// Tests what fleet teardown requires of every paid provider: it identifies the account, and it respects the time limit
// when waiting for termination. Uses the mock providers in test/support/clouds.

import { expect, it } from 'vitest';
import type { Cloud, LaunchOrder } from '../../bootstrap/cloud.ts';
import { startFakeGoogle } from '../support/clouds/gce.ts';
import { gceOrder, openGce } from '../support/clouds/gce-lab.ts';
import { openStackLab, stackOrder } from '../support/clouds/openstack-lab.ts';

const never = new AbortController().signal;

interface Lab {
  readonly cloud: Cloud;
  readonly order: LaunchOrder;
  close(): Promise<void>;
}

const labs: Readonly<Record<string, () => Promise<Lab>>> = {
  async gce() {
    const google = await startFakeGoogle();
    return { cloud: await openGce(google), order: gceOrder(), close: () => google.close() };
  },
  openstack: async () => ({ ...(await openStackLab('v3')), order: stackOrder('v3') }),
  rackspace: async () => ({ ...(await openStackLab('classic')), order: stackOrder('classic') }),
};

it.each(Object.keys(labs))('%s reports the account, and the instances that it did not wait for', async (name) => {
  const { cloud, order, close } = await (labs[name] as () => Promise<Lab>)();
  const { region, runId } = order;
  expect(await cloud.account?.(region)).toEqual({ ok: true, value: expect.stringMatching(/./) });
  const ids = (await cloud.launch(order, never)).instances.map(({ id }) => id);
  expect(ids).toHaveLength(3);
  expect((await cloud.terminate({ region, runId }, ids, 0)).refusals.length).toBeGreaterThan(0);
  expect((await cloud.terminate({ region, runId }, ids)).refusals).toEqual([]);
  await close();
});
