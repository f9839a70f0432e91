// Runs the cloud compliance suite for GCE against a mock of Google's API. Instances are counted in the mock's project,
// and after each test all requests and responses must conform to Google's schema.

import { expect } from 'vitest';
import { cloudType } from '../../bootstrap/clouds/gce/index.ts';
import { startFakeGoogle } from '../support/clouds/gce.ts';
import { until } from '../support/until.ts';
import { cloudCompliance } from './cloud.ts';

cloudCompliance(cloudType, async () => {
  const google = await startFakeGoogle();
  const opened = await cloudType.create(google.components);
  if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
  return {
    cloud: opened.value,
    region: 'us-central1',
    machineType: 'e2-standard-2',
    userData: '#cloud-config\n{}\n',
    count: async () => google.project.machines.size,
    until: (predicate) => until('the machines are as expected', predicate),
    async close() {
      await google.close();
      expect(google.violations).toEqual([]);
    },
  };
});
