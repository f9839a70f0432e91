// Launches against the mock of each provider that boots with cloud-init, using the real provider adapter, and returns
// the user data that the mock received.

import type { FleetPart } from '../../../bootstrap/fleet-record.ts';
import { startFakeEc2 } from './ec2.ts';
import { openCloud } from './ec2-harness.ts';
import { text } from './ec2-wire.ts';
import { startFakeGoogle } from './gce.ts';
import { openGce } from './gce-harness.ts';
import type { Json } from './gce-project.ts';
import { createOpenStackHarness } from './openstack-harness.ts';

const neverAborted = new AbortController().signal;
const decodeBase64 = (base64: unknown): string => Buffer.from(String(base64), 'base64').toString();

/** Values for `--on`. The provider names match the keys of `USER_DATA_READERS`. */
export const CLOUD_INIT_LAUNCHES = ['aws:us-east-1:c7i.large=1', 'gce:us-central1:e2-standard-2=1', 'openstack:RegionOne:m1.small=1'];

const USER_DATA_READERS: Readonly<Record<string, (part: FleetPart) => Promise<string | undefined>>> = {
  async aws({ request }) {
    const fake = await startFakeEc2();
    await (await openCloud(fake, 'library')).launch(request, neverAborted);
    await fake.close();
    return fake
      .region(request.region)
      .alive()
      .map(({ request }) => decodeBase64(text(request, 'UserData')))[0];
  },
  async gce({ request }) {
    const fake = await startFakeGoogle();
    await (await openGce(fake)).launch(request, neverAborted);
    await fake.close();
    const items = [...fake.project.machines.values()].flatMap(({ body }) => ((body.metadata as Json).items ?? []) as readonly Json[]);
    return items.find(({ key }) => key === 'user-data')?.value as string | undefined;
  },
  async openstack({ request }) {
    const harness = await createOpenStackHarness('v3');
    await harness.cloud.launch(request, neverAborted);
    await harness.close();
    return [...harness.fake.project.servers.values()].map(({ body }) => decodeBase64(body.user_data))[0];
  },
};

export async function receivedUserData(part: FleetPart): Promise<string> {
  const userData = await USER_DATA_READERS[part.cloud]?.(part);
  if (userData === undefined) throw new Error(`no instance was launched on ${part.cloud}`);
  return userData;
}
