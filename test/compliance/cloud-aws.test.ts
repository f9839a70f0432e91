// Runs both cloud compliance suites for Amazon EC2 against the mock EC2 in test/support/clouds, through the AWS SDK and
// through a small client of the same API. If QUILT_TEST_AWS_REGION is set, the general suite also runs against the
// endpoint and credentials in the environment: moto, LocalStack, or real AWS, which costs money. Without the SDK, its
// suites are skipped, as their title shows.

import { describe } from 'vitest';
import { cloudType } from '../../bootstrap/clouds/aws/index.ts';
import { hasAwsSdk, openEc2Harness } from '../support/clouds/ec2-harness.ts';
import { until } from '../support/until.ts';
import { type CloudHarness, cloudCompliance } from './cloud.ts';
import { cloudFaultCompliance } from './cloud-faults.ts';

describe('through the small client', () => {
  cloudCompliance(cloudType, () => openEc2Harness('small'));
  cloudFaultCompliance(cloudType, () => openEc2Harness('small'));
});

const libraryTitle = hasAwsSdk ? 'through the AWS SDK' : 'SKIPPED, nothing tested: @aws-sdk/client-ec2 is not installed';
describe.skipIf(!hasAwsSdk)(libraryTitle, () => {
  cloudCompliance(cloudType, () => openEc2Harness('library'));
  cloudFaultCompliance(cloudType, () => openEc2Harness('library'));
});

const region = process.env.QUILT_TEST_AWS_REGION;
describe.skipIf(!hasAwsSdk || region === undefined)('against the endpoint of the environment (QUILT_TEST_AWS_REGION)', () => {
  const TIMEOUT_MS = 110_000;
  cloudCompliance(cloudType, async (): Promise<CloudHarness> => {
    const opened = await cloudType.create({
      environment: (name) => process.env[name],
      wallNowMs: () => 0,
      random: () => 0.5,
      sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
    });
    if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
    const cloud = opened.value;
    const regionName = region ?? '';
    const liveInstances = async () => {
      const listed = await cloud.list({ region: regionName, runId: null });
      if (!listed.ok) throw new Error(JSON.stringify(listed.problems));
      return listed.value.filter(({ state }) => state === 'pending' || state === 'running');
    };
    return {
      cloud,
      region: regionName,
      machineType: 't3.micro',
      userData: '#cloud-config\n',
      count: async () => (await liveInstances()).length,
      until: (predicate) => until('the machines are as expected', predicate, TIMEOUT_MS),
      async close() {
        for (const { id, runId } of await liveInstances()) await cloud.terminate({ region: regionName, runId }, [id]);
      },
    };
  });
});
