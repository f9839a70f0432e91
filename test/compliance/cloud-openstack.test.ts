// Runs both cloud compliance suites for OpenStack and the two Rackspace clouds, against the mock OpenStack in
// test/support/clouds.

import { describe } from 'vitest';
import { withInProcessFetch } from '../support/clouds/in-process-fetch.ts';
import { createOpenStackHarness, typeOfKind } from '../support/clouds/openstack-harness.ts';
import { cloudCompliance } from './cloud.ts';
import { cloudFaultCompliance } from './cloud-faults.ts';

describe.each([
  ['OpenStack', 'v3'],
  ["Rackspace's classic cloud", 'classic'],
  ['Rackspace OpenStack Flex', 'flex'],
] as const)('%s', (_title, kind) => {
  cloudCompliance(typeOfKind(kind), () => createOpenStackHarness(kind));
  cloudFaultCompliance(typeOfKind(kind), async () => {
    const harness = await createOpenStackHarness(kind);
    // The variants share their HTTP client, so only the one with the fewest calls loses real connections.
    return kind === 'classic' ? harness : withInProcessFetch(harness);
  });
});
