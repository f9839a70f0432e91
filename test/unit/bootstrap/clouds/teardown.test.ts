// Tests what fleet teardown requires of every paid provider: it identifies the account, and it respects the time limit
// when waiting for termination. Uses the mock providers in test/support/clouds.

import { expect, it } from 'vitest';
import type { Cloud, CloudLaunchRequest } from '../../../../bootstrap/cloud.ts';
import { startFakeGoogle } from '../../../support/clouds/gce.ts';
import { gceLaunchRequest, openGce } from '../../../support/clouds/gce-harness.ts';
import { createOpenStackHarness, openStackLaunchRequest } from '../../../support/clouds/openstack-harness.ts';

const neverAborted = new AbortController().signal;

interface ProviderHarness {
  readonly cloud: Cloud;
  readonly order: CloudLaunchRequest;
  close(): Promise<void>;
}

const harnesses: Readonly<Record<string, () => Promise<ProviderHarness>>> = {
  async gce() {
    const google = await startFakeGoogle();
    return { cloud: await openGce(google), order: gceLaunchRequest(), close: () => google.close() };
  },
  openstack: async () => ({ ...(await createOpenStackHarness('v3')), order: openStackLaunchRequest('v3') }),
  rackspace: async () => ({ ...(await createOpenStackHarness('classic')), order: openStackLaunchRequest('classic') }),
};

it.each(Object.keys(harnesses))('%s reports the account, and the instances that it did not wait for', async (name) => {
  const { cloud, order: request, close } = await (harnesses[name] as () => Promise<ProviderHarness>)();
  const { region, runId } = request;
  expect(await cloud.account?.(region)).toEqual({ ok: true, value: expect.stringMatching(/./) });
  const ids = (await cloud.launch(request, neverAborted)).instances.map(({ id }) => id);
  expect(ids).toHaveLength(3);
  expect((await cloud.terminate({ region, runId }, ids, 0)).errors.length).toBeGreaterThan(0);
  expect((await cloud.terminate({ region, runId }, ids)).errors).toEqual([]);
  await close();
});
