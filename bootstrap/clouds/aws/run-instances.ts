// Pure functions that turn a launch request into RunInstances calls: batch sizes, fallback placements, client tokens
// and call parameters.
//
// A client token is a hash of everything that identifies an attempt, so a restarted launcher gets the same instances.
// EC2 rejects a reused token with different parameters, such as other user data. Fallback tries other zones first, then
// other types, then other markets, because the market matters most to the operator and the zone least.

import { createHash } from 'node:crypto';
import type { CloudComponents, CloudLaunchRequest, Market } from '../../cloud.ts';
import type { BlockDevice, RunInstancesInput, TagSpecification } from './api-types.ts';
import type { CallEc2 } from './calls.ts';
import { ec2TagsOf } from './listing.ts';
import type { AwsNetwork, Subnet } from './network.ts';

/** Instances per call. Larger batches fail as a whole more often; smaller ones use more of the API rate limit. */
const BATCH_SIZE = 20;

export const batchesOf = (count: number): readonly number[] =>
  Array.from({ length: Math.ceil(count / BATCH_SIZE) }, (_, index) => Math.min(BATCH_SIZE, count - index * BATCH_SIZE));

export interface Ec2LaunchOptions extends Pick<CloudComponents, 'wallNowMs' | 'sleep'> {
  readonly call: CallEc2;
  readonly request: CloudLaunchRequest;
  readonly network: AwsNetwork;
  /** Null keeps the root volume of the image or launch template. */
  readonly rootVolume: BlockDevice | null;
  readonly signal: AbortSignal;
}

export interface Ec2Placement {
  readonly market: Market;
  readonly machineType: string;
  /** Null lets EC2 choose. */
  readonly zone: string | null;
  /** If absent, the zone's default subnet is used. */
  readonly subnetId?: string;
  /** True for a zone that the user did not name, which may lack a default subnet or be forbidden. */
  readonly isImplicit?: boolean;
}

/** Returns all allowed placements in order of preference. An empty `subnets` means the default subnets. */
export function ec2PlacementsOf(
  { markets, machineTypes, zones }: CloudLaunchRequest,
  subnets: readonly Subnet[] = [],
): readonly Ec2Placement[] {
  const candidates =
    subnets.length === 0 ? (zones.length === 0 ? [{ zone: null }] : zones.map((zone) => ({ zone }))) : subnetsForZones(zones, subnets);
  return markets.flatMap((market) =>
    machineTypes.flatMap((machineType) => candidates.map((location) => ({ market, machineType, ...location }))),
  );
}

function subnetsForZones(zones: readonly string[], subnets: readonly Subnet[]): readonly Pick<Ec2Placement, 'zone' | 'subnetId'>[] {
  const candidates = zones.length === 0 ? subnets : zones.flatMap((zone) => subnets.filter((subnet) => subnet.zone === zone));
  return candidates.map(({ id, zone }) => ({ zone, subnetId: id }));
}

/**
 * Returns 64 characters, the maximum that EC2 allows. `size` is included because the remainder of a partly filled batch
 * is a different call.
 */
export function clientTokenOf(
  { runId, orderId, region }: CloudLaunchRequest,
  batchIndex: number,
  placement: Ec2Placement,
  size: number,
): string {
  const location = placement.subnetId ?? placement.zone ?? '';
  const parts = [runId, orderId, region, batchIndex, placement.market, placement.machineType, location, size];
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex');
}

/** Debian 12, from Debian's public SSM parameter, which EC2 resolves at launch. */
const DEFAULT_IMAGE = 'resolve:ssm:/aws/service/debian/release/12/latest';

/** Graviton types have a g after the generation: c7g, m8gd, is4gen. g6 is a GPU type, and g5g is both. */
export const ec2ArchitectureOf = (machineType: string): 'arm64' | 'amd64' =>
  /^(a1|[a-z]+\d+[a-z]*g[a-z]*)\./.test(machineType) ? 'arm64' : 'amd64';

export const ec2ImageOf = (image: string | null, machineType: string): string =>
  image ?? `${DEFAULT_IMAGE}/${ec2ArchitectureOf(machineType)}`;

/**
 * Burstable types are launched with unlimited CPU credits. A generator that ran out of credits would be throttled and
 * would measure itself. The estimate includes the maximum surcharge (prices/aws.json).
 */
const isBurstable = (machineType: string): boolean => /^t\d/.test(machineType);

const SPOT_OPTIONS = {
  // A persistent request would relaunch terminated instances.
  InstanceMarketOptions: {
    MarketType: 'spot',
    SpotOptions: { SpotInstanceType: 'one-time', InstanceInterruptionBehavior: 'terminate' },
  },
} as const;

/**
 * Nitro v6 types stop tracking an idle TCP connection after 350 s, which would look as if the target had dropped it.
 * Five days is the default of all other types. Only Nitro types accept the setting, and every type from the sixth
 * generation on is one.
 */
const IDLE_TCP_TRACKING = { ConnectionTrackingSpecification: { TcpEstablishedTimeout: 432_000 } } as const;
const isRecentGeneration = (machineType: string): boolean => Number(/^[a-z]+(\d+)/.exec(machineType)?.[1]) >= 6;

export function buildRunInstancesInput(
  request: CloudLaunchRequest,
  placement: Ec2Placement,
  groupId: string | null,
  token: string,
  size: number,
): RunInstancesInput {
  const { userData, image, address } = request;
  const groupIds = groupId === null ? request.firewalls : [groupId];
  const tags = ec2TagsOf(request);
  const tagSpecifications: readonly TagSpecification[] = [
    { ResourceType: 'instance', Tags: tags },
    { ResourceType: 'volume', Tags: tags },
    ...(placement.market === 'spot' ? [{ ResourceType: 'spot-instances-request' as const, Tags: tags }] : []),
  ];
  return {
    ClientToken: token,
    ImageId: ec2ImageOf(image, placement.machineType),
    InstanceType: placement.machineType,
    // Accept a partial batch. The remainder goes to the next placement.
    MinCount: 1,
    MaxCount: size,
    UserData: Buffer.from(userData).toString('base64'),
    InstanceInitiatedShutdownBehavior: 'terminate',
    MetadataOptions: { HttpTokens: 'required', HttpEndpoint: 'enabled', HttpPutResponseHopLimit: 1 },
    NetworkInterfaces: [
      {
        DeviceIndex: 0,
        DeleteOnTermination: true,
        // An instance that gets a reserved address has no other public address first, so a target with an allowlist
        // never sees a different one.
        AssociatePublicIpAddress: address === 'ephemeral',
        ...(groupIds === undefined ? {} : { Groups: groupIds }),
        ...(placement.subnetId === undefined ? {} : { SubnetId: placement.subnetId }),
        ...(isRecentGeneration(placement.machineType) ? IDLE_TCP_TRACKING : {}),
      },
    ],
    TagSpecifications: tagSpecifications,
    // A subnet already determines the zone.
    ...(placement.zone === null || placement.subnetId !== undefined ? {} : { Placement: { AvailabilityZone: placement.zone } }),
    ...(isBurstable(placement.machineType) ? { CreditSpecification: { CpuCredits: 'unlimited' } } : {}),
    ...(placement.market === 'spot' ? SPOT_OPTIONS : {}),
  };
}
