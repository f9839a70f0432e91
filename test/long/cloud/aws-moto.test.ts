// Runs the cloud compliance suite for Amazon EC2 against moto. If QUILT_TEST_AWS_REGION is set, it uses the endpoint and
// credentials in the environment instead: LocalStack, or real AWS, which costs money.

import { afterAll, beforeAll, describe } from 'vitest';
import { cloudType } from '../../../bootstrap/clouds/aws/index.ts';
import { type CloudHarness, cloudCompliance } from '../../compliance/cloud.ts';
import { hasAwsSdk } from '../../support/clouds/ec2-harness.ts';
import { MOTO_REGION, type Moto, startMoto } from '../../support/peers/moto.ts';
import { needFor, needs } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const region = process.env.QUILT_TEST_AWS_REGION;
const server = region === undefined ? needs('moto_server') : needFor('');
const serverName = region === undefined ? 'moto' : 'the endpoint of the environment';
describe.skipIf(!hasAwsSdk || server.isMissing)(server.title(`against ${serverName}`), () => {
  const TIMEOUT_MS = 110_000;
  let moto: Moto | undefined;
  beforeAll(async () => {
    if (region === undefined) moto = await startMoto();
  }, TIMEOUT_MS);
  afterAll(() => moto?.stop());
  cloudCompliance(cloudType, async (): Promise<CloudHarness> => {
    moto?.forgetClientTokens();
    const variables = region === undefined ? moto!.environment : process.env;
    const opened = await cloudType.create({
      environment: (name) => variables[name],
      wallNowMs: () => 0,
      random: () => 0.5,
      sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
    });
    if (!opened.ok) throw new Error(JSON.stringify(opened.problems));
    const cloud = opened.value;
    const regionName = region ?? MOTO_REGION;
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
