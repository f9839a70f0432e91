// Reads the state of EC2 instances: lists those that carry quilt-swarm's tags, and fetches their consoles and the reasons
// for their termination. A stopped instance counts as running, because it keeps its volume and address and can be
// restarted, so it must be terminated. New instances may be missing from the list for a few seconds.

import type { Result } from '../../../node/base/errors.ts';
import { fail, ok } from '../../../node/base/errors.ts';
import type { CloudLaunchRequest, Instance, InstanceState } from '../../cloud.ts';
import { parseExpiryTag, runTagsOf, TAG_KEYS } from '../../cloud.ts';
import type { Ec2Output } from './api-types.ts';
import { type Ec2Filter, type Ec2Instance, type Ec2Tag, tagOf } from './api-types.ts';
import type { CallEc2, Ec2CallOptions, Ec2Result } from './calls.ts';
import { fetchPages, PAGES_MAX } from './calls.ts';
import { NO_INSTANCE } from './errors.ts';

const PAGE_SIZE = 1000;
const IDS_PER_CALL_MAX = 100;

/** Returns the tag filters for one run, or for all runs if `runId` is null. */
export function runTagFilters(runId: string | null): readonly Ec2Filter[] {
  return runId === null ? [{ Name: 'tag-key', Values: [TAG_KEYS.run] }] : [{ Name: `tag:${TAG_KEYS.run}`, Values: [runId] }];
}

/** Returns the run's tags and the operator's labels, plus a Name tag for the AWS console. */
export function ec2TagsOf(request: CloudLaunchRequest): readonly Ec2Tag[] {
  const tags = { Name: `quilt ${request.runId} ${request.orderId}`, ...request.labels, ...runTagsOf(request) };
  return Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
}

export const instancesIn = ({ Reservations = [] }: Ec2Output<'DescribeInstances'>): Ec2Instance[] =>
  Reservations.flatMap(({ Instances = [] }) => Instances);

/** Splits instance IDs into the groups that one call accepts. */
export const idsByCall = (ids: readonly string[]): string[][] => [
  ...Map.groupBy(ids, (_, index) => Math.floor(index / IDS_PER_CALL_MAX)).values(),
];

export async function listInstances(
  call: CallEc2,
  region: string,
  filters: readonly Ec2Filter[],
  options: Ec2CallOptions = {},
): Promise<Ec2Result<readonly Instance[]>> {
  const pages = await fetchPages(call, 'DescribeInstances', { Filters: filters, MaxResults: PAGE_SIZE }, options);
  if (!pages.ok) return pages;
  if (pages.value.at(-1)?.NextToken) throw new Error(`EC2 returned more than ${PAGES_MAX} pages of instances`);
  return { ok: true, value: pages.value.flatMap(instancesIn).flatMap((instance) => instanceOf(instance, region)) };
}

/** Returns the run ID of each instance that EC2 shows. The ID is empty if the instance has no run tag. */
export async function runIdsOfInstances(call: CallEc2, ids: readonly string[]): Promise<Ec2Result<ReadonlyMap<string, string>>> {
  const runs = new Map<string, string>();
  for (const InstanceIds of idsByCall(ids)) {
    const result = await call('DescribeInstances', { Filters: [{ Name: 'instance-id', Values: InstanceIds }], MaxResults: PAGE_SIZE });
    if (!result.ok) return result;
    for (const { InstanceId = '', Tags } of instancesIn(result.value)) runs.set(InstanceId, tagOf(Tags, TAG_KEYS.run) ?? '');
  }
  return { ok: true, value: runs };
}

/** Describes new instances. Retries until EC2 shows all of them, which can take a few seconds. */
export async function describeNewInstances(call: CallEc2, ids: readonly string[], signal: AbortSignal): Promise<readonly Ec2Instance[]> {
  const found: Ec2Instance[] = [];
  for (const InstanceIds of idsByCall(ids)) {
    const result = await call('DescribeInstances', { InstanceIds }, { signal, retryCodes: NO_INSTANCE });
    if (result.ok) found.push(...instancesIn(result.value));
  }
  return found;
}

/** Returns an empty array if the instance has no ID or no run tag. */
export function instanceOf(instance: Ec2Instance, region: string): Instance[] {
  const { InstanceId: id, Tags, InstanceType = '', InstanceLifecycle, State, Placement } = instance;
  const runId = tagOf(Tags, TAG_KEYS.run);
  if (id === undefined || runId === undefined) return [];
  return [
    {
      id,
      runId,
      orderId: tagOf(Tags, TAG_KEYS.order) ?? '',
      expiresWallMs: parseExpiryTag(tagOf(Tags, TAG_KEYS.expires)),
      region,
      zone: Placement?.AvailabilityZone ?? null,
      machineType: InstanceType,
      market: InstanceLifecycle === 'spot' ? 'spot' : 'on-demand',
      state: stateOf(State?.Name),
      publicAddress: instance.PublicIpAddress || null,
      privateAddress: instance.PrivateIpAddress || null,
    },
  ];
}

export function stateOf(name: string | undefined): InstanceState {
  if (name === 'pending') return 'pending';
  if (name === 'shutting-down') return 'stopping';
  return name === 'terminated' ? 'gone' : 'running';
}

/** Explanations that are appended to EC2's message. */
const EXPLANATIONS: Readonly<Record<string, string>> = {
  'Client.InternalError': 'usually the volume is encrypted with a key that this account may not use: check the KMS key policy',
  'Client.VolumeLimitExceeded': 'request a higher EBS volume quota in the Service Quotas console',
  'Server.InsufficientInstanceCapacity': 'list more zones or instance types in --on',
  'Server.SpotInstanceTermination': 'the spot instance was interrupted: use @spot+ to fall back to on-demand',
};

/** An instance that EC2 terminates within seconds of its launch has no console output, so this is the only diagnostic. */
export async function terminationReasons(call: CallEc2, ids: readonly string[]): Promise<Ec2Result<ReadonlyMap<string, string>>> {
  const reasons = new Map<string, string>();
  for (const InstanceIds of idsByCall(ids)) {
    const result = await call('DescribeInstances', { InstanceIds });
    if (!result.ok) return result;
    for (const { InstanceId = '', StateReason } of instancesIn(result.value)) {
      const { Code = '', Message = '' } = StateReason ?? {};
      // The message usually begins with the code.
      const reason = Message.startsWith(Code) ? Message : `${Code}: ${Message}`;
      const explanation = EXPLANATIONS[Code];
      if (reason !== '') reasons.set(InstanceId, explanation === undefined ? reason : `${reason} (${explanation})`);
    }
  }
  return { ok: true, value: reasons };
}

/** Only a running Nitro instance has its latest output. For others, EC2 keeps what it posted at the last change of state. */
export async function fetchConsoleOutput(call: CallEc2, InstanceId: string): Promise<Result<string>> {
  const latest = await call('GetConsoleOutput', { InstanceId, Latest: true });
  const output = latest.ok && latest.value.Output ? latest : await call('GetConsoleOutput', { InstanceId });
  return output.ok ? ok(Buffer.from(output.value.Output ?? '', 'base64').toString()) : fail(output.error);
}
