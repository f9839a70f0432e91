// Tests the tables and pure functions of the EC2 adapter: error classification, clock skew detection, backoff, fallback
// placements, client tokens, instance architectures and the IAM policy.

import { describe, expect, it } from 'vitest';
import type { CloudLaunchRequest } from '../../../../../bootstrap/cloud.ts';
import { ec2BackoffMs, mapEc2Calls } from '../../../../../bootstrap/clouds/aws/calls.ts';
import { codeOfStateReason, ec2ErrorRows, toEc2Error } from '../../../../../bootstrap/clouds/aws/errors.ts';
import { identityUrlOf } from '../../../../../bootstrap/clouds/aws/identity.ts';
import { placementsExcludedBy } from '../../../../../bootstrap/clouds/aws/launch.ts';
import { stateOf } from '../../../../../bootstrap/clouds/aws/listing.ts';
import { isRegion } from '../../../../../bootstrap/clouds/aws/partitions.ts';
import { permissionRows, renderPolicy } from '../../../../../bootstrap/clouds/aws/permissions.ts';
import {
  batchesOf,
  clientTokenOf,
  ec2ArchitectureOf,
  ec2ImageOf,
  ec2PlacementsOf,
} from '../../../../../bootstrap/clouds/aws/run-instances.ts';
import { quotasUrlOf } from '../../../../../bootstrap/clouds/aws/vcpu-quota.ts';

const request: CloudLaunchRequest = {
  runId: 'run1',
  orderId: 'aws-0',
  expiresWallMs: 0,
  region: 'us-east-1',
  zones: ['us-east-1a', 'us-east-1b'],
  image: null,
  machineTypes: ['c7i.large', 'm7i.large'],
  count: 45,
  userData: '',
  markets: ['spot', 'on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 1,
};

describe('errors', () => {
  it.each([
    ['InsufficientInstanceCapacity', 'capacity'],
    ['VcpuLimitExceeded', 'quota'],
    ['MaxSpotInstanceCountExceeded', 'quota'],
    ['RequestLimitExceeded', 'throttled'],
    ['ExpiredToken', 'credentials'],
    ['UnauthorizedOperation', 'permission'],
    ['AuthFailure.ServiceLinkedRoleCreationNotPermitted', 'permission'],
    ['InvalidAMIID.NotFound', 'not-found'],
    ['InvalidParameterValue', 'invalid'],
    ['InvalidInstanceID.Malformed', 'invalid'],
    ['ECONNREFUSED', 'unreachable'],
    ['InternalError', 'vendor'],
    ['UnfulfillableCapacity', 'capacity'],
    ['InsufficientVolumeCapacity', 'capacity'],
    ['VolumeTypeNotAvailableInZone', 'capacity'],
    ['ReservationCapacityExceeded', 'capacity'],
    ['MaxIOPSLimitExceeded', 'quota'],
    ['OperationNotPermitted', 'permission'],
    ['SomethingNew', 'vendor'],
  ])('%s is %s', (name, cause) => {
    const $metadata = { httpStatusCode: cause === 'capacity' ? 500 : 400 };
    const ec2Error = toEc2Error('RunInstances', Object.assign(new Error('why'), { name, $metadata }), 0);
    expect(ec2Error).toMatchObject({ cause, providerCode: name, message: `aws RunInstances: ${name}: why` });
    expect(ec2Error.code).toMatch(/^QUILT_AWS_[A-Z_]+$/);
    expect(ec2Error.hint).not.toBe('');
  });

  it.each([
    ['Server.InsufficientInstanceCapacity', 'capacity'],
    ['Server.InternalError', 'vendor'],
    ['Client.InternalError', 'permission'],
    ['Client.VolumeLimitExceeded', 'quota'],
    ['Client.InvalidSnapshot.NotFound', 'invalid'],
    ['Client.SomethingNew', 'invalid'],
  ])('an instance terminated with %s is %s', (reason, cause) => {
    expect(toEc2Error('i-1', { name: codeOfStateReason(reason), message: reason }, 0).cause).toBe(cause);
  });

  it('suggests enabling the region after an AuthFailure', () => {
    expect(toEc2Error('x', { name: 'AuthFailure' }, 0).hint).toMatch(/AWS_ACCESS_KEY_ID.*region.*enabled.*AWS_STS_REGIONAL_ENDPOINTS/);
  });

  it.each([
    [
      'UnauthorizedOperation',
      'not authorized to perform: ec2:RunInstances with an explicit deny in a service control policy',
      /QUILT_AWS_TAGS/,
    ],
    ['UnauthorizedOperation', 'You are not authorized to perform this operation.', /--permissions/],
    ['TypeError', 'Invalid character in header content ["authorization"]', /AWS_SECRET_ACCESS_KEY .* line break/],
  ])('%s with "%s" has a matching hint', (name, message, hint) => {
    const code = name === 'TypeError' ? { code: 'ERR_INVALID_CHAR' } : {};
    expect(toEc2Error('RunInstances', Object.assign(new Error(message), { name }, code), 0).hint).toMatch(hint);
  });

  it('lists each code once', () => {
    const codes = ec2ErrorRows.flatMap((row) => row.codes);
    expect(new Set(codes).size).toBe(codes.length);
  });

  it('uses the system error code of an unnamed network error', () => {
    expect(toEc2Error('x', Object.assign(new Error('connect'), { code: 'ENOTFOUND' }), 0).cause).toBe('unreachable');
  });

  it.each([
    [600, 'ahead of'],
    [-600, 'behind'],
  ])('distinguishes a clock skew of %i s from wrong credentials', (seconds, word) => {
    const wallMs = 1_800_000_000_000;
    const headers = { date: new Date(wallMs - seconds * 1000).toUTCString() };
    const error = Object.assign(new Error('Signature expired'), { name: 'AuthFailure', $response: { headers } });
    const { message, hint } = toEc2Error('RunInstances', error, wallMs);
    expect(message).toContain(`this computer's clock is 600 s ${word} AWS's`);
    expect(hint).toContain('clock');
    expect(toEc2Error('RunInstances', error, wallMs - seconds * 1000).message).not.toContain('clock');
  });
});

it.each([
  ['no variable', 'https://servicequotas.cn-north-1.amazonaws.com.cn'],
  ['AWS_ENDPOINT_URL', 'http://127.0.0.1:1'],
  ['AWS_ENDPOINT_URL_EC2', 'http://127.0.0.1:1'],
  ['AWS_ENDPOINT_URL_SERVICE_QUOTAS', 'http://127.0.0.1:1'],
])('with %s, the vCPU quota is requested from %s', (variable, url) => {
  expect(quotasUrlOf((name) => (name === variable ? url : undefined), 'cn-north-1')).toBe(url);
});

describe('the caller identity', () => {
  const urlOf = (region: string, values: Readonly<Record<string, string>> = {}) => identityUrlOf((name) => values[name], region);
  it.each([
    ['eu-south-2', {}, 'https://sts.eu-south-2.amazonaws.com'],
    ['cn-north-1', {}, 'https://sts.cn-north-1.amazonaws.com.cn'],
    ['us-gov-west-1', {}, 'https://sts.us-gov-west-1.amazonaws.com'],
    ['eusc-de-east-1', {}, 'https://sts.eusc-de-east-1.amazonaws.eu'],
    ['eusc-de-east-1', { AWS_ENDPOINT_URL_EC2: 'https://ec2.eusc-de-east-1.amazonaws.eu' }, 'https://sts.eusc-de-east-1.amazonaws.eu'],
    ['eu-south-2', { AWS_ENDPOINT_URL_EC2: 'https://vpce-1.ec2.eu-south-2.vpce.amazonaws.com' }, 'https://sts.eu-south-2.amazonaws.com'],
    ['eu-south-2', { AWS_ENDPOINT_URL_EC2: 'http://127.0.0.1:5000' }, 'http://127.0.0.1:5000'],
    ['eu-south-2', { AWS_ENDPOINT_URL_EC2: 'http://127.0.0.1:1', AWS_ENDPOINT_URL_STS: 'http://127.0.0.1:2' }, 'http://127.0.0.1:2'],
  ])('is requested in %s with %j from %s', (region, values, url) => {
    expect(urlOf(region, values)).toBe(url);
  });
});

it.each([
  ['us-east-1', true],
  ['us-gov-west-1', true],
  ['us-isob-east-1', true],
  ['eusc-de-east-1', true],
  ['europe', false],
  ['us-east-1a', false],
])('%s has the format of a region: %s', (text, expected) => {
  expect(isRegion(text)).toBe(expected);
});

describe('backoff delays', () => {
  it('grow exponentially up to a limit, with 50% jitter', () => {
    expect([1, 2, 3, 8, 50].map((attempt) => [ec2BackoffMs(attempt, 0), ec2BackoffMs(attempt, 1)])).toEqual([
      [250, 500],
      [500, 1000],
      [1000, 2000],
      [7500, 15_000],
      [7500, 15_000],
    ]);
  });
});

describe('concurrent calls', () => {
  it('are limited, all run, and return results in order', async () => {
    let running = 0;
    let runningMax = 0;
    const items = Array.from({ length: 30 }, (_, index) => index);
    const results = await mapEc2Calls(items, async (item) => {
      running += 1;
      runningMax = Math.max(runningMax, running);
      for (let turn = 0; turn <= item % 3; turn++) await Promise.resolve();
      running -= 1;
      return item * 2;
    });
    expect(results).toEqual(items.map((item) => item * 2));
    expect(runningMax).toBe(4);
  });
});

describe('launch requests', () => {
  it('are split into batches that add up to the count', () => {
    for (const count of [1, 20, 21, 45, 1000]) expect(batchesOf(count).reduce((sum, size) => sum + size, 0)).toBe(count);
    expect(batchesOf(45)).toEqual([20, 20, 5]);
  });

  it('are tried by market, then type, then zone', () => {
    const placements = ec2PlacementsOf(request);
    expect(placements.length).toBe(8);
    expect(placements.slice(0, 3)).toEqual([
      { market: 'spot', machineType: 'c7i.large', zone: 'us-east-1a' },
      { market: 'spot', machineType: 'c7i.large', zone: 'us-east-1b' },
      { market: 'spot', machineType: 'm7i.large', zone: 'us-east-1a' },
    ]);
    expect(ec2PlacementsOf({ ...request, zones: [] }).every(({ zone }) => zone === null)).toBe(true);
  });

  it('exclude one placement after a capacity error, all its zones after a quota error, and none otherwise', () => {
    const placements = ec2PlacementsOf(request);
    const [placement] = placements as [(typeof placements)[0]];
    const excludedCount = (cause: 'capacity' | 'quota' | 'invalid') =>
      placementsExcludedBy({ code: 'QUILT_X', message: '', cause }, placement, placements).length;
    expect([excludedCount('capacity'), excludedCount('quota'), excludedCount('invalid')]).toEqual([1, 2, 0]);
  });

  it('have a unique, deterministic client token per attempt', () => {
    const placements = ec2PlacementsOf(request);
    const tokens = placements.flatMap((placement) =>
      [0, 1, 2].flatMap((batch) => [1, 20].map((size) => clientTokenOf(request, batch, placement, size))),
    );
    const others = [
      { ...request, runId: 'run2' },
      { ...request, orderId: 'aws-1' },
      { ...request, region: 'us-east-2' },
    ].map((each) => clientTokenOf(each, 0, placements[0] as (typeof placements)[0], 20));
    expect(new Set([...tokens, ...others]).size).toBe(tokens.length + 3);
    expect(tokens[0]).toBe(clientTokenOf({ ...request }, 0, { ...(placements[0] as (typeof placements)[0]) }, 1));
    for (const token of tokens) expect(token).toMatch(/^[0-9a-f]{64}$/);
  });

  it.each([
    ['c7g.large', 'arm64'],
    ['m8gd.xlarge', 'arm64'],
    ['t4g.micro', 'arm64'],
    ['is4gen.large', 'arm64'],
    ['g5g.xlarge', 'arm64'],
    ['a1.medium', 'arm64'],
    ['c7i.large', 'amd64'],
    ['g6e.xlarge', 'amd64'],
    ['g4dn.xlarge', 'amd64'],
    ['c6gn.large', 'arm64'],
    ['u-6tb1.metal', 'amd64'],
  ])('%s is %s', (type, architecture) => {
    expect(ec2ArchitectureOf(type)).toBe(architecture);
    expect(ec2ImageOf(null, type)).toBe(`resolve:ssm:/aws/service/debian/release/12/latest/${architecture}`);
  });

  it('count a stopped instance as running, because it keeps its disk and can be restarted', () => {
    expect(['pending', 'running', 'stopping', 'stopped', 'shutting-down', 'terminated'].map(stateOf)).toEqual([
      ...['pending', 'running', 'running', 'running', 'stopping', 'gone'],
    ]);
  });
});

describe('the least-privilege policy', () => {
  const { Statement } = JSON.parse(renderPolicy()) as {
    Statement: readonly { Sid: string; Action: readonly string[]; Resource: unknown; Condition?: unknown }[];
  };

  it('has each row once and no wildcard action', () => {
    const actions = permissionRows.map(({ action }) => action);
    expect(new Set(actions).size).toBe(actions.length);
    for (const action of Statement.flatMap(({ Action }) => Action)) expect(action).toMatch(/^(ec2|ssm|iam|servicequotas):[A-Za-z]+$/);
  });

  it('allows launching and terminating only with the run tag', () => {
    const conditionOf = (action: string): unknown => Statement.find(({ Action }) => Action.includes(action))?.Condition;
    expect(conditionOf('ec2:TerminateInstances')).toEqual({ Null: { 'aws:ResourceTag/quilt-run': 'false' } });
    expect(conditionOf('ec2:RunInstances')).toEqual({ Null: { 'aws:RequestTag/quilt-run': 'false' } });
    expect(conditionOf('ec2:CreateTags')).toEqual({
      StringEquals: { 'ec2:CreateAction': ['RunInstances', 'CreateSecurityGroup', 'AllocateAddress'] },
    });
  });

  it('names public images without an account', () => {
    expect(Statement.find(({ Sid }) => Sid === 'LaunchResources')?.Resource).toEqual([
      ...['arn:*:ec2:*::image/*', 'arn:*:ec2:*:*:network-interface/*', 'arn:*:ec2:*:*:security-group/*', 'arn:*:ec2:*:*:subnet/*'],
      ...['arn:*:ec2:*:*:spot-instances-request/*', 'arn:*:ec2:*::snapshot/*'],
      ...['arn:*:ec2:*:*:key-pair/*', 'arn:*:ec2:*:*:launch-template/*'],
      ...['arn:*:ec2:*:*:placement-group/*', 'arn:*:ec2:*:*:capacity-reservation/*'],
    ]);
  });
});
