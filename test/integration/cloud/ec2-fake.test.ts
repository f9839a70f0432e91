// Verifies that the fake EC2 in test/support/clouds is strict where emulators are lenient, which the tests that use it
// rely on. Requests go through a minimal client, without any product code.

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { RunInstancesInput, SendToEc2 } from '../../../bootstrap/clouds/aws/api-types.ts';
import { type FakeEc2, KEY_ID, startFakeEc2 } from '../../support/clouds/ec2.ts';
import { minimalEc2Client } from '../../support/clouds/ec2-client.ts';

const region = 'us-east-1';
const request: RunInstancesInput = {
  ClientToken: 'one',
  ImageId: 'ami-0123456789abcdef0',
  InstanceType: 'c7i.large',
  MinCount: 1,
  MaxCount: 2,
  UserData: '',
  InstanceInitiatedShutdownBehavior: 'terminate',
  MetadataOptions: { HttpTokens: 'required', HttpEndpoint: 'enabled', HttpPutResponseHopLimit: 1 },
  NetworkInterfaces: [],
  TagSpecifications: [],
};

describe('the fake EC2', () => {
  let fake: FakeEc2;
  let send: SendToEc2;
  beforeEach(async () => {
    fake = await startFakeEc2();
    send = minimalEc2Client({ url: fake.url, region, keyId: KEY_ID });
  });
  afterEach(() => fake.close());
  const errorCodeOf = (response: Promise<unknown>): Promise<string> =>
    response.then(
      () => 'none',
      (error: Error) => error.name,
    );

  it('returns the same instances for a client token, and rejects a different request with that token', async () => {
    const first = await send('RunInstances', request);
    expect((await send('RunInstances', request)).Instances).toEqual(first.Instances);
    expect(first.Instances?.length).toBe(2);
    expect(fake.region(region).alive().length).toBe(2);
    expect(await errorCodeOf(send('RunInstances', { ...request, MaxCount: 3 }))).toBe('IdempotentParameterMismatch');
  });

  it('accepts at most 16 KB of user data', async () => {
    const requestWithUserData = (bytes: number) => ({
      ...request,
      ClientToken: String(bytes),
      UserData: Buffer.alloc(bytes).toString('base64'),
    });
    expect(await errorCodeOf(send('RunInstances', requestWithUserData(16_384)))).toBe('none');
    expect(await errorCodeOf(send('RunInstances', requestWithUserData(16_385)))).toBe('InvalidParameterValue');
  });

  it('lists an instance after a delay, and boots and terminates it gradually', async () => {
    const { Instances = [] } = await send('RunInstances', { ...request, MaxCount: 1 });
    const InstanceIds = [Instances[0]?.InstanceId ?? ''];
    const state = async () => (await send('DescribeInstances', { InstanceIds })).Reservations?.[0]?.Instances?.[0]?.State?.Name;
    expect(await errorCodeOf(state())).toBe('InvalidInstanceID.NotFound');
    fake.advance(4_000);
    expect(await state()).toBe('pending');
    fake.advance(10_000);
    expect(await state()).toBe('running');
    await send('TerminateInstances', { InstanceIds });
    expect(await state()).toBe('shutting-down');
    fake.advance(40_000);
    expect(await state()).toBe('terminated');
  });

  it('distinguishes a malformed ID from an unknown one, and terminates all instances or none', async () => {
    expect(await errorCodeOf(send('TerminateInstances', { InstanceIds: ['i-xyz'] }))).toBe('InvalidInstanceID.Malformed');
    const { Instances = [] } = await send('RunInstances', { ...request, MaxCount: 1 });
    fake.advance(20_000);
    const InstanceIds = [Instances[0]?.InstanceId ?? '', 'i-00000000'];
    expect(await errorCodeOf(send('TerminateInstances', { InstanceIds }))).toBe('InvalidInstanceID.NotFound');
    expect(fake.region(region).alive().length).toBe(1);
  });

  it('paginates with 5 to 1000 results and accepts only its own tokens', async () => {
    expect(await errorCodeOf(send('DescribeInstances', { MaxResults: 4 }))).toBe('InvalidParameterValue');
    expect(await errorCodeOf(send('DescribeInstances', { NextToken: 'x' }))).toBe('InvalidNextToken');
    await send('RunInstances', { ...request, MaxCount: 12 });
    fake.advance(20_000);
    const { Reservations = [], NextToken = '' } = await send('DescribeInstances', { MaxResults: 5 });
    expect(Reservations.length).toBe(5);
    expect((await send('DescribeInstances', { MaxResults: 5, NextToken })).Reservations?.length).toBe(5);
  });

  it('enforces the request rate limit and the vCPU quota', async () => {
    fake.region(region).limits.cores = 3;
    expect(await errorCodeOf(send('RunInstances', request))).toBe('VcpuLimitExceeded');
    const codes = new Set<string>();
    for (let call = 0; call < 80; call++) codes.add(await errorCodeOf(send('DescribeAvailabilityZones', {})));
    expect([...codes]).toEqual(['none', 'RequestLimitExceeded']);
    fake.advance(2_000);
    expect(await errorCodeOf(send('DescribeAvailabilityZones', {}))).toBe('none');
  });

  it('rejects a misspelled parameter, an unsigned request, and an unknown key or region', async () => {
    expect(await errorCodeOf(send('RunInstances', { ...request, ShutdownBehaviour: 'x' } as RunInstancesInput))).toBe('UnknownParameter');
    const unsigned = await fetch(fake.url, { method: 'POST', body: 'Action=DescribeAvailabilityZones&Version=2016-11-15' });
    expect([unsigned.status, await unsigned.text()]).toEqual([403, expect.stringContaining('MissingAuthenticationToken')]);
    const errorCodeWith = (changes: object): Promise<string> =>
      errorCodeOf(minimalEc2Client({ url: fake.url, region, keyId: KEY_ID, ...changes })('DescribeAvailabilityZones', {}));
    expect(await errorCodeWith({ keyId: 'AKIDSTRANGER' })).toBe('AuthFailure');
    expect(await errorCodeWith({ region: 'mars-north-1' })).toBe('AuthFailure');
  });
});
