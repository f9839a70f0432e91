// Runs both cloud compliance suites for Amazon EC2 against the mock EC2 in test/support/clouds, through the AWS SDK and
// through a small client of the same API. Without the SDK, its suites are skipped, as their title shows.

import { describe } from 'vitest';
import { cloudType } from '../../bootstrap/clouds/aws/index.ts';
import { hasAwsSdk, openEc2Harness } from '../support/clouds/ec2-harness.ts';
import { cloudCompliance } from './cloud.ts';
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
